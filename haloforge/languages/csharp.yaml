name: C#
fence: csharp
tags: [c#, cs]
source: main.cs
compile: [mcs, -optimize+, -langversion:latest, -r:System.Numerics, -target:exe, -out:main.exe, main.cs]
run: [mono, main.exe]
version: [mono, --version]
package: mono-mcs libmono-system-numerics4.0-cil
comment: //
warning: "warning CS"
reserve_mb: 64
example: "class Program { static void Main() { System.Console.WriteLine(42); } }"
