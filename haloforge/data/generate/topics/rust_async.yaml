# Programs use only the standard library, unless verify.environment has tokio (see the end).
name: rust_async
about: concurrent and asynchronous Rust with nothing but the standard library
language: rust
judge: stdio
categories:
  futures:
    about: futures written by hand, with poll, Context and Waker
    required: [{pattern: '\bFuture\b', says: std::future::Future is used}]
  async_await:
    about: async functions, driven by a small executor that the program brings itself
    required:
      - {pattern: '\basync\b', says: async functions or blocks are used}
      - {pattern: '\.await\b', says: futures are awaited}
  channels:
    about: threads that hand work on by channels of std::sync::mpsc
    required: [{pattern: '\bmpsc\b', says: a channel of std::sync::mpsc is used}]
  shared_state:
    about: state that threads share, by Arc with Mutex, RwLock or atomics
    required:
      - {pattern: '\bArc\b', says: state is shared by Arc}
      - {pattern: '\b(Mutex|RwLock|Atomic\w+)\b', says: 'a Mutex, an RwLock or an atomic is used'}
  scheduling:
    about: schedulers, timers and queues of tasks, with time simulated and never waited for
levels:
  easy: one idea, 20 to 40 lines
  medium: two ideas together, 40 to 80 lines
  hard: a design with several parts that must agree, 80 to 150 lines
themes: [a chat server, a job queue, a bank, a kitchen, a railway, a build system, sensors, a game, a library, a warehouse, a web crawler, a stock exchange]
rules:
  - what is printed depends on the input alone, never on which thread is first
  - nothing sleeps and nothing reads the clock
forbidden:
  - {pattern: '\bunsafe\b', says: no unsafe code}
  - {pattern: '\b(tokio|async_std|futures|smol|rayon|crossbeam)\s*::', says: no crate but std}
  - {pattern: '\bsleep\b', says: nothing sleeps}
  - {pattern: '\b(todo|unimplemented)!', says: nothing is left to do}
answer_tokens: 2000
with_crates:
  tokio:
    about: asynchronous Rust with tokio 1 and the standard library
    categories:
      tasks:
        about: tasks that are started with tokio::spawn or a JoinSet, and awaited
        required: [{pattern: '\bspawn\b', says: tasks are spawned}]
      channels:
        about: tasks that hand work on by the channels of tokio::sync
        required: [{pattern: '\b(mpsc|oneshot|broadcast|watch)\b', says: a channel is used}]
      shared_state:
        about: state that tasks share, by Arc with the Mutex, RwLock or Semaphore of tokio::sync
        required: [{pattern: '\b(Mutex|RwLock|Semaphore)\b', says: a lock or a semaphore is used}]
      combinators:
        about: futures that are combined by join!, try_join! or a biased select!
        required: [{pattern: '\b(join|try_join|select)!', says: futures are combined by a macro}]
    required: [{pattern: '\btokio\s*::', says: tokio is used}]
    forbidden:
      - {pattern: '\bunsafe\b', says: no unsafe code}
      - {pattern: '\b(async_std|futures|smol|rayon|crossbeam)\s*::', says: no crate but tokio}
      - {pattern: '\b(net|process)\s*::', says: no network and no other process}
      - {pattern: '\bsleep\b', says: nothing sleeps}
      - {pattern: '\b(todo|unimplemented)!', says: nothing is left to do}
