# The known servers with OpenAI's chat completions API. `Backend` in backends.py explains the fields.
# Prices are in USD per million tokens, without discounts for cached tokens, and `priced` gives their
# source and date. The price `others` applies to all unlisted models; without it, their cost is unknown.
# `answer_tokens` includes a model's reasoning, for which OpenAI advises at least 25,000 tokens.
openai:
  url: https://api.openai.com/v1
  key: OPENAI_API_KEY
  model: gpt-6.1-terra
  count: 100
  limit_field: max_completion_tokens
  takes_top_p: false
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
    deepseek-v4-flash: {input: 0.3, output: 1.2}  # This is an older name of the same model.
  priced: DeepSeek's page "Models & Pricing", November 2026, at peak hours
anthropic:
  url: https://api.anthropic.com/v1
  key: ANTHROPIC_API_KEY
  model: claude-sonnet-4-6
  count: 50
  takes_top_p: false
  answer_tokens: 32768
  prices:
    claude-sonnet-4-6: {input: 3.0, output: 15.0}
    claude-sonnet-5-5: {input: 2.0, output: 10.0}
    claude-haiku-4-5: {input: 1.0, output: 5.0}
  priced: Anthropic's pages of its models, autumn 2026
# Ollama serves one request at a time by default (OLLAMA_NUM_PARALLEL). Further requests would wait in
# its queue, and could time out there.
ollama:
  url: http://localhost:11434/v1
  model: qwen2.5-coder:7b
  count: 20
  in_flight: 1
  prices:
    others: {input: 0, output: 0}
  priced: free, since it runs on your machine
# This is the server of `halo-forge serve`. The first model that it lists is used.
haloforge:
  url: http://127.0.0.1:8000/v1
  key: HALOFORGE_API_KEY
  open: true
  count: 20
  prices:
    others: {input: 0, output: 0}
  priced: free, since it runs on your machine
