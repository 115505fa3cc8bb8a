name: Bash
fence: bash
tags: [sh, shell]
source: main.sh
compile: [bash, -n, main.sh]
run: [bash, main.sh]
package: bash
comment: "#"
processes: 16  # pipes and $(...) start processes
example: echo 42
