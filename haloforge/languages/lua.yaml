name: Lua
fence: lua
source: main.lua
compile: [luac5.4, -p, main.lua]
run: [lua5.4, main.lua]
version: [lua5.4, -v]
package: lua5.4
comment: "--"
example: print(42)
