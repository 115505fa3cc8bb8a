"""How a policy is asked and where it stops, in a form that other programs apply by themselves."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.model.policy import Policy
from haloforge.model.tokenizer import with_fixed_options
from haloforge.tasks.chat import end_of_turn_ids, trained_end_id

_WITH_SYSTEM = (
    "{%- if messages[0]['role'] != 'system' %}"
    "{%- set messages = [{'role': 'system', 'content': SYSTEM}] + messages %}"
    "{%- endif %}"
)


@dataclass(frozen=True)
class Chat:
    """The `tokenizer` has the chat template of the training, with its system prompt as the default.
    The first of `stop_ids` is the token that the model was trained to end with."""

    tokenizer: Any
    stop_ids: list[int]

    @classmethod
    def of(cls, policy: Policy, fixes_options: bool = False) -> "Chat":
        tokenizer = policy.base.tokenizer()
        stop_ids = [*dict.fromkeys([trained_end_id(tokenizer), *end_of_turn_ids(tokenizer)])]
        if fixes_options:
            tokenizer.chat_template = with_fixed_options(tokenizer.chat_template)
        if policy.system is not None:
            literal = json.dumps(policy.system, ensure_ascii=False)
            default = _WITH_SYSTEM.replace("SYSTEM", literal)
            tokenizer.chat_template = default + tokenizer.chat_template
        return cls(tokenizer, stop_ids)

    def save(self, folder: Path) -> None:
        """Writes both into a model's folder."""
        self.tokenizer.save_pretrained(folder)
        path = folder / "generation_config.json"
        config = json.loads(path.read_text()) if path.is_file() else {}
        before = config.get("eos_token_id")
        before = [] if before is None else before if isinstance(before, list) else [before]
        if not path.is_file() or {*self.stop_ids} - {*before}:
            config["eos_token_id"] = [*dict.fromkeys([*before, *self.stop_ids])]
            path.write_text(json.dumps(config, indent=2) + "\n")
