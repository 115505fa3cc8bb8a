# Addresses that speak OpenAI's chat completions. Prices are in USD for a million tokens, without
# discounts for what is cached; `priced` says where they were read, and of when they are. A model that
# is not among them has a cost that is not known; `others` is of all that are not named.
# Where a model thinks, `answer_tokens` are for its thoughts too: OpenAI advises 25,000 at the least.
openai:
  url: https://api.openai.com/v1
  key: OPENAI_API_KEY
  model: gpt-6.1-terra
  count: 100
  limit_field: max_completion_tokens
  answer_tokens: 32768
  prices:
    gpt-6.1-terra: {input: 1.0, output: 5.0}
  priced: copies of OpenAI's price list, March, June and October 2026
deepseek:
  url: https://api.deepseek.com
  key: DEEPSEEK_API_KEY
  model: deepseek-flash
  count: 200
  answer_tokens: 32768
  prices:
    deepseek-flash: {input: 0.3, output: 1.2}
    deepseek-v4-flash: {input: 0.3, output: 1.2}  # the older name of the same
  priced: DeepSeek's page "Models & Pricing", November 2026, at peak hours
anthropic:
  url: https://api.anthropic.com/v1
  key: ANTHROPIC_API_KEY
  model: claude-sonnet-4-6
  count: 50
  answer_tokens: 32768
  prices:
    claude-sonnet-4-6: {input: 3.0, output: 15.0}
    claude-sonnet-5-5: {input: 2.0, output: 10.0}
    claude-haiku-4-5: {input: 1.0, output: 5.0}
  priced: Anthropic's pages of its models, autumn 2026
# One request at a time (OLLAMA_NUM_PARALLEL): what waits for its turn longer than `timeout_s` is lost.
ollama:
  url: http://localhost:11434/v1
  model: qwen2.5-coder:7b
  count: 20
  in_flight: 1
  prices:
    others: {input: 0, output: 0}
  priced: it runs on a machine of yours
# What `halo-forge serve` serves; the first model that it lists.
haloforge:
  url: http://127.0.0.1:8000/v1
  key: HALOFORGE_API_KEY
  open: true
  count: 20
  prices:
    others: {input: 0, output: 0}
  priced: it runs on a machine of yours
