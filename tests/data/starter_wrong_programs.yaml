# Plausible wrong answers to starter problems: each compiles and runs, and must fail a test.
- problem_id: starter/sum-two
  mistake: prints the answer of the example
  language: cpp
  program: |
    #include <iostream>
    int main() { std::cout << 7 << std::endl; }
- problem_id: starter/sum-to-n
  mistake: off by one, leaves n out
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n, sum = 0;
        std::cin >> n;
        for (int i = 1; i < n; i++) sum += i;
        std::cout << sum << std::endl;
    }
- problem_id: starter/factorial
  mistake: 32-bit integers overflow
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        unsigned f = 1;
        for (int i = 2; i <= n; i++) f *= i;
        std::cout << f << std::endl;
    }
- problem_id: starter/fibonacci
  mistake: 32-bit integers overflow
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        unsigned a = 1, b = 1;
        for (int i = 1; i < n; i++) {
            unsigned c = a + b;
            a = b;
            b = c;
        }
        std::cout << a << std::endl;
    }
- problem_id: starter/leap-year
  mistake: forgets the rule of centuries
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int y;
        std::cin >> y;
        std::cout << (y % 4 == 0 ? "yes" : "no") << std::endl;
    }
- problem_id: starter/even-odd
  mistake: a negative odd number has remainder -1
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        std::cout << (n % 2 == 1 ? "odd" : "even") << std::endl;
    }
- problem_id: starter/celsius-to-fahrenheit
  mistake: whole-number division
  language: cpp
  program: |
    #include <cstdio>
    #include <iostream>
    int main() {
        int c;
        std::cin >> c;
        std::printf("%.1f\n", static_cast<double>(c * 9 / 5 + 32));
    }
- problem_id: starter/list-max
  mistake: starts from 0, wrong when all are negative
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n, x, best = 0;
        std::cin >> n;
        while (std::cin >> x)
            if (x > best) best = x;
        std::cout << best << std::endl;
    }
- problem_id: starter/list-sum
  mistake: reads only the first line
  language: python
  program: |
    print(sum(map(int, input().split())))
- problem_id: starter/is-prime
  mistake: calls 1 a prime
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        for (int d = 2; d < n; d++)
            if (n % d == 0) {
                std::cout << "not prime" << std::endl;
                return 0;
            }
        std::cout << "prime" << std::endl;
    }
- problem_id: starter/fizzbuzz-line
  mistake: wrong branch order, never prints FizzBuzz
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        for (int i = 1; i <= n; i++) {
            if (i % 3 == 0) std::cout << "Fizz\n";
            else if (i % 5 == 0) std::cout << "Buzz\n";
            else if (i % 15 == 0) std::cout << "FizzBuzz\n";
            else std::cout << i << "\n";
        }
    }
- problem_id: starter/count-words
  mistake: counts spaces instead of words
  language: python
  program: |
    print(input().count(" ") + 1)
- problem_id: starter/reverse-string
  mistake: prints the word as it is
  language: cpp
  program: |
    #include <iostream>
    #include <string>
    int main() {
        std::string s;
        std::cin >> s;
        std::cout << s << std::endl;
    }
- problem_id: starter/to-binary
  mistake: prints nothing for 0
  language: cpp
  program: |
    #include <iostream>
    #include <string>
    int main() {
        int n;
        std::cin >> n;
        std::string s;
        for (; n > 0; n /= 2) s = (n % 2 ? "1" : "0") + s;
        std::cout << s << std::endl;
    }
- problem_id: starter/max-position
  mistake: prints the last of several positions
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n, best = 0, place = 0;
        std::cin >> n;
        for (int i = 1; i <= n; i++) {
            int x;
            std::cin >> x;
            if (i == 1 || x >= best) {
                best = x;
                place = i;
            }
        }
        std::cout << place << std::endl;
    }
- problem_id: starter/echo-line
  mistake: stops at the first space
  language: cpp
  program: |
    #include <iostream>
    #include <string>
    int main() {
        std::string s;
        std::cin >> s;
        std::cout << s << std::endl;
    }
- problem_id: starter/coin-total
  mistake: swaps dimes and nickels
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int q, d, n, p;
        std::cin >> q >> d >> n >> p;
        std::cout << 25 * q + 5 * d + 10 * n + p << std::endl;
    }
- problem_id: starter/water-state
  mistake: strict comparisons at the limits
  language: python
  program: |
    t = int(input())
    print("ice" if t < 0 else "steam" if t > 100 else "liquid")
- problem_id: starter/vote-winner
  mistake: forgets the tie
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n, a = 0;
        std::cin >> n;
        for (int i = 0; i < n; i++) {
            char c;
            std::cin >> c;
            if (c == 'A') a++;
        }
        std::cout << (2 * a > n ? "A" : "B") << std::endl;
    }
- problem_id: starter/longest-streak
  mistake: counts all matches won
  language: python
  program: |
    print(input().count("W"))
- problem_id: starter/boxes-needed
  mistake: adds a box even when nothing is left over
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n, k;
        std::cin >> n >> k;
        std::cout << n / k + 1 << std::endl;
    }
- problem_id: starter/fence-posts
  mistake: off by one, forgets the last post
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int length, k;
        std::cin >> length >> k;
        std::cout << length / k << std::endl;
    }
- problem_id: starter/manhattan-distance
  mistake: distances without absolute values
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int a, b, c, d;
        std::cin >> a >> b >> c >> d;
        std::cout << (c - a) + (d - b) << std::endl;
    }
- problem_id: starter/pascal-row
  mistake: off by one, leaves out the last number
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        long long value = 1;
        for (int k = 0; k < n; k++) {
            std::cout << value << " ";
            value = value * (n - k) / (k + 1);
        }
        std::cout << std::endl;
    }
- problem_id: starter/median
  mistake: takes the middle without sorting
  language: python
  program: |
    n = int(input())
    print(input().split()[n // 2])
- problem_id: starter/balanced-brackets
  mistake: compares only the two counts
  language: python
  program: |
    s = input()
    print("balanced" if s.count("(") == s.count(")") else "unbalanced")
- problem_id: starter/fullest-row
  mistake: prints the last of several rows
  language: cpp
  program: |
    #include <algorithm>
    #include <iostream>
    #include <string>
    int main() {
        int r, c, best = 0;
        long most = 0;
        std::cin >> r >> c;
        for (int i = 1; i <= r; i++) {
            std::string row;
            std::cin >> row;
            long taken = std::count(row.begin(), row.end(), 'x');
            if (taken >= most) {
                most = taken;
                best = i;
            }
        }
        std::cout << best << std::endl;
    }
- problem_id: starter/bank-balance
  mistake: lets the balance fall below 0
  language: cpp
  program: |
    #include <iostream>
    #include <string>
    int main() {
        int n, balance = 0;
        std::cin >> n;
        for (int i = 0; i < n; i++) {
            std::string action;
            int x;
            std::cin >> action >> x;
            balance += action == "deposit" ? x : -x;
        }
        std::cout << balance << std::endl;
    }
- problem_id: starter/feet-and-inches
  mistake: ten inches to a foot
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int f, i;
        std::cin >> f >> i;
        std::cout << 10 * f + i << std::endl;
    }
- problem_id: starter/same-last-digit
  mistake: compares the numbers themselves
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int a, b;
        std::cin >> a >> b;
        std::cout << (a == b ? "yes" : "no") << std::endl;
    }
- problem_id: starter/sum-over-ten
  mistake: ten counts as over ten
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int a, b;
        std::cin >> a >> b;
        std::cout << (a + b >= 10 ? "yes" : "no") << std::endl;
    }
- problem_id: starter/rope-left
  mistake: cuts one piece only
  language: python
  program: |
    r, p = map(int, input().split())
    print(r - p)
- problem_id: starter/strictly-between
  mistake: the borders count as between
  language: python
  program: |
    a, b, c = map(int, input().split())
    print("yes" if a <= b <= c else "no")
- problem_id: starter/average-four
  mistake: does not round down
  language: python
  program: |
    print(sum(map(int, input().split())) / 4)
- problem_id: starter/battery-left
  mistake: gives what is used, not what is left
  language: cpp
  program: |
    #include <iostream>
    int main() {
        int n;
        std::cin >> n;
        std::cout << 5 * n << std::endl;
    }
