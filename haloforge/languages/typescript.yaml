name: TypeScript
fence: typescript
tags: [ts]
source: main.ts
compile: [tsc, --target, es2022, --lib, es2022, --module, commonjs, --moduleDetection, force,
  --skipLibCheck, main.ts, node.d.ts]
run: [node, --stack-size=400000, --max-old-space-size=MEMORY_MB, main.js]
package: node-typescript
comment: //
reserve_mb: 128
example: "const answer: number = 42; console.log(answer);"
files:
  # Node's globals and all modules have the type `any`, so no declarations have to be installed.
  node.d.ts: |
    declare var require: any, module: any, exports: any, process: any, console: any, Buffer: any;
    declare var __dirname: string, __filename: string, performance: any, structuredClone: any;
    declare var setTimeout: any, clearTimeout: any, setInterval: any, clearInterval: any;
    declare var setImmediate: any, queueMicrotask: any, TextEncoder: any, TextDecoder: any, URL: any;
    type Buffer = any;
    declare module "readline" {
      export type Interface = any;
      export const createInterface: any;
    }
    declare module "*";
