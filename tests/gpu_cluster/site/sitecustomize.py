"""Python imports this in every process of a node with pretend GPUs. It applies the patches of
`pretend_cuda` as their modules are imported, since most processes never import torch."""

import sys
from importlib.machinery import PathFinder

from pretend_cuda import PATCHES


class PatchingFinder:
    @staticmethod
    def find_spec(name, path, target=None):
        if name not in PATCHES or not (spec := PathFinder.find_spec(name, path, target)):
            return None
        execute = spec.loader.exec_module

        def execute_and_patch(module):
            execute(module)
            PATCHES[name](module)

        spec.loader.exec_module = execute_and_patch
        return spec


sys.meta_path.insert(0, PatchingFinder)
