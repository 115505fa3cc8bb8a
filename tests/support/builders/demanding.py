"""A correct program in each language, which does what the first word of its input asks for."""

from haloforge.schema import Test

NUMBERS = "".join(f"{n * 7}\n" for n in range(65_000))  # 400 kB
WORDS = "word " * 200_000
TESTS = [
    Test(stdin="much\n", stdout=NUMBERS),
    Test(stdin="threads\n", stdout="28\n"),
    Test(stdin="deep 50000\n", stdout="50000\n"),
    Test(stdin="large\n", stdout="7\n"),
    Test(stdin="loud\n", stdout="1\n"),  # writes what is no UTF-8 to its standard error
    Test(stdin="crlf\r\n1\r\n2\r\n", stdout="3\n1\n"),
    Test(stdin=f"unread\n{WORDS}", stdout="1\n"),
]
C = r"""
#include <pthread.h>
#include <stdio.h>
#include <string.h>
static int big[75 << 20];
static int sum;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static void *add(void *n) {
    pthread_mutex_lock(&lock);
    sum += *(int *)n;
    pthread_mutex_unlock(&lock);
    return NULL;
}
static int deep(int n) {
    volatile char pad[64] = {0};
    return n ? pad[0] + 1 + deep(n - 1) : 0;
}
int main(void) {
    char word[16];
    int a = 0, b = 0;
    if (scanf("%15s", word) != 1) return 1;
    if (!strcmp(word, "much"))
        for (int n = 0; n < 65000; n++) printf("%d\n", n * 7);
    else if (!strcmp(word, "threads")) {
        pthread_t pool[8];
        int values[8];
        for (int n = 0; n < 8; n++) {
            values[n] = n;
            if (pthread_create(&pool[n], NULL, add, &values[n])) return 2;
        }
        for (int n = 0; n < 8; n++) pthread_join(pool[n], NULL);
        printf("%d\n", sum);
    } else if (!strcmp(word, "deep") && scanf("%d", &a) == 1)
        printf("%d\n", deep(a));
    else if (!strcmp(word, "large")) {
        for (int n = 0; n < 75 << 20; n += 512) big[n] = 7;
        printf("%d\n", big[512] + big[5]);
    } else if (!strcmp(word, "loud")) {
        fwrite("\xff\xfe", 1, 2, stderr);
        puts("1");
    } else if (!strcmp(word, "crlf") && scanf("%d%d", &a, &b) == 2)
        printf("%d\r\n%d\r\n", a + b, a);
    else
        puts("1");
    return 0;
}
"""
RUST = r"""
use std::io::{self, BufRead, Write};
static mut BIG: [u8; 64 << 20] = [0; 64 << 20];
fn deep(n: u32) -> u32 {
    let pad = [0u32; 16];
    let zero = unsafe { std::ptr::read_volatile(&pad[3]) };
    if n > 0 { zero + 1 + deep(n - 1) } else { 0 }
}
fn main() {
    let stdin = io::stdin();
    let mut lines = stdin.lock().lines().map(|line| line.unwrap());
    let first = lines.next().unwrap();
    let words: Vec<&str> = first.split_whitespace().collect();
    match words[0] {
        "much" => for n in 0..65000 { println!("{}", n * 7) },
        "threads" => {
            let pool: Vec<_> = (0..8u32).map(|n| std::thread::spawn(move || n)).collect();
            println!("{}", pool.into_iter().map(|one| one.join().unwrap()).sum::<u32>());
        }
        "deep" => println!("{}", deep(words[1].parse().unwrap())),
        "large" => unsafe {
            for n in (0..64 << 20).step_by(4096) { BIG[n] = 7 }
            println!("{}", BIG[4096] + BIG[5]);
        },
        "loud" => {
            io::stderr().write_all(b"\xff\xfe").unwrap();
            println!("1");
        }
        "crlf" => {
            let a: i32 = lines.next().unwrap().trim().parse().unwrap();
            let b: i32 = lines.next().unwrap().trim().parse().unwrap();
            print!("{}\r\n{}\r\n", a + b, a);
        }
        _ => println!("1"),
    }
}
"""
GO = r"""
package main

import (
	"fmt"
	"os"
)

var big [300 << 20]byte

func deep(n int) int {
	if n == 0 {
		return 0
	}
	return 1 + deep(n-1)
}

func main() {
	var word string
	var a, b int
	fmt.Scan(&word)
	switch word {
	case "much":
		for n := 0; n < 65000; n++ {
			fmt.Println(n * 7)
		}
	case "threads":
		all := make(chan int)
		for n := 0; n < 1000; n++ {
			go func(n int) { all <- n % 8 }(n)
		}
		for n := 0; n < 1000; n++ {
			a += <-all
		}
		fmt.Println(a / 125)
	case "deep":
		fmt.Scan(&a)
		fmt.Println(deep(a))
	case "large":
		for n := 0; n < len(big); n += 4096 {
			big[n] = 7
		}
		fmt.Println(big[4096] + big[5])
	case "loud":
		os.Stderr.Write([]byte{0xff, 0xfe})
		fmt.Println(1)
	case "crlf":
		fmt.Scan(&a, &b)
		fmt.Printf("%d\r\n%d\r\n", a+b, a)
	default:
		fmt.Println(1)
	}
}
"""
PYTHON = r"""
import os, sys, threading
from concurrent.futures import ThreadPoolExecutor

def deep(n):
    return n and 1 + deep(n - 1)

word, *more = input().split()
if word == "much":
    for n in range(65000):
        print(n * 7)
elif word == "threads":
    with ThreadPoolExecutor(8) as pool:
        print(sum(pool.map(abs, range(8))))
elif word == "deep":
    sys.setrecursionlimit(10**6)
    threading.stack_size(128 << 20)
    thread = threading.Thread(target=lambda: print(deep(int(more[0]))))
    thread.start()
    thread.join()
elif word == "large":
    big = bytearray(400 << 20)
    big[::4096] = b"\7" * len(big[::4096])
    print(big[4096] + big[5])
elif word == "loud":
    os.write(2, b"\xff\xfe")
    print(1)
elif word == "crlf":
    a, b = int(input()), int(input())
    print(f"{a + b}\r\n{a}\r")
else:
    print(1)
"""
JAVASCRIPT = r"""
const fs = require("fs");
const { Worker } = require("worker_threads");
const deep = (n) => (n ? 1 + deep(n - 1) : 0);
const start = Buffer.alloc(64);
const text = start.toString("utf8", 0, fs.readSync(0, start));
const [word, a, b] = text.split(/\s+/);
if (word === "much") for (let n = 0; n < 65000; n++) console.log(n * 7);
else if (word === "threads") {
  const add = "const { parentPort, workerData } = require('worker_threads'); " +
    "parentPort.postMessage(workerData);";
  const one = (n) => new Promise((done, fail) => {
    const worker = new Worker(add, { eval: true, workerData: n });
    worker.on("message", done).on("error", fail);
  });
  Promise.all([13, 15].map(one)).then(([x, y]) => console.log(Number(x) + Number(y)));
} else if (word === "deep") {
  let total = 0; // Node's own limit is at some 10,000
  for (let n = 0; n < +a; n += 5000) total += deep(5000);
  console.log(total);
} else if (word === "large") {
  const big = new Uint8Array(400 << 20);
  for (let n = 0; n < big.length; n += 4096) big[n] = 7;
  console.log(big[4096] + big[5]);
} else if (word === "loud") {
  process.stderr.write(Buffer.from([0xff, 0xfe]));
  console.log(1);
} else if (word === "crlf") process.stdout.write(`${+a + +b}\r\n${a}\r\n`);
else console.log(1);
"""
JAVA = r"""
import java.util.*;
import java.util.concurrent.*;

public class Program {
    static byte[] big;

    static int deep(int n) {
        return n == 0 ? 0 : 1 + deep(n - 1);
    }

    public static void main(String[] args) throws Exception {
        Scanner in = new Scanner(System.in);
        switch (in.next()) {
            case "much" -> {
                for (int n = 0; n < 65000; n++) System.out.println(n * 7);
            }
            case "threads" -> {
                ExecutorService pool = Executors.newFixedThreadPool(8);
                List<Future<Integer>> all = new ArrayList<>();
                for (int n = 0; n < 8; n++) {
                    int own = n;
                    all.add(pool.submit(() -> own));
                }
                int sum = 0;
                for (Future<Integer> one : all) sum += one.get();
                pool.shutdown();
                System.out.println(sum);
            }
            case "deep" -> System.out.println(deep(in.nextInt()));
            case "large" -> {
                big = new byte[300 << 20];
                for (int n = 0; n < big.length; n += 4096) big[n] = 7;
                System.out.println(big[4096] + big[5]);
            }
            case "loud" -> {
                System.err.write(new byte[] {(byte) 0xff, (byte) 0xfe});
                System.out.println(1);
            }
            case "crlf" -> {
                int a = in.nextInt();
                System.out.printf("%d\r\n%d\r\n", a + in.nextInt(), a);
            }
            default -> System.out.println(1);
        }
    }
}
"""
CSHARP = r"""
using System;
using System.Linq;
using System.Threading;
class Program {
    static int Deep(int n) { return n == 0 ? 0 : 1 + Deep(n - 1); }
    static void Main() {
        var words = Console.ReadLine().Split();
        switch (words[0]) {
            case "much":
                for (int n = 0; n < 65000; n++) Console.WriteLine(n * 7);
                break;
            case "threads":
                int sum = 0;
                var all = Enumerable.Range(0, 8)
                    .Select(n => new Thread(() => Interlocked.Add(ref sum, n))).ToList();
                all.ForEach(one => one.Start());
                all.ForEach(one => one.Join());
                Console.WriteLine(sum);
                break;
            case "deep":
                Console.WriteLine(Deep(int.Parse(words[1])));
                break;
            case "large":
                var big = new byte[300 << 20];
                for (int n = 0; n < big.Length; n += 4096) big[n] = 7;
                Console.WriteLine(big[4096] + big[5]);
                break;
            case "loud":
                Console.OpenStandardError().Write(new byte[] {0xff, 0xfe}, 0, 2);
                Console.WriteLine(1);
                break;
            case "crlf":
                int a = int.Parse(Console.ReadLine()), b = int.Parse(Console.ReadLine());
                Console.Write($"{a + b}\r\n{a}\r\n");
                break;
            default:
                Console.WriteLine(1);
                break;
        }
    }
}
"""
LUA = r"""
local function deep(n) return n == 0 and 0 or 1 + deep(n - 1) end
local word, more = io.read("l"):match("(%a+)%s*(%d*)")
if word == "much" then
  for n = 0, 64999 do print(n * 7) end
elseif word == "threads" then
  local sum = 0
  for n = 0, 7 do sum = sum + coroutine.wrap(function() coroutine.yield(n) end)() end
  print(sum)
elseif word == "deep" then
  print(deep(tonumber(more)))
elseif word == "large" then
  local big = {}
  for n = 1, 300 do big[n] = ("\7"):rep(1 << 20) end
  print(big[300]:byte(4096))
elseif word == "loud" then
  io.stderr:write("\xff\xfe")
  print(1)
elseif word == "crlf" then
  local a, b = io.read("n", "n")
  io.write(a + b, "\r\n", a, "\r\n")
else
  print(1)
end
"""
BASH = r"""
deep() { if (($1)); then deep $(($1 - 1)); ((++total)); fi; }
read -r word more
case ${word%$'\r'} in
  much) for ((n = 0; n < 65000; n++)); do echo $((n * 7)); done ;;
  threads) { for n in {0..7}; do echo "$n" & done; wait; } | awk '{ s += $1 } END { print s }' ;;
  deep) total=0; while ((total < more)); do deep 500; done; echo "$total" ;;
  large) big=$(head -c 30M /dev/zero | tr '\0' 7); echo "${big:4096:1}" ;;
  loud) printf '\xff\xfe' >&2; echo 1 ;;
  crlf) IFS=$'\r' read -r a; IFS=$'\r' read -r b; printf '%d\r\n%d\r\n' $((a + b)) "$a" ;;
  *) echo 1 ;;
esac
"""
SOURCES = {
    "c": C,
    "cpp": C,
    "rust": RUST,
    "go": GO,
    "python": PYTHON,
    "javascript": JAVASCRIPT,
    "java": JAVA,
    "typescript": JAVASCRIPT,
    "csharp": CSHARP,
    "lua": LUA,
    "bash": BASH,
}
