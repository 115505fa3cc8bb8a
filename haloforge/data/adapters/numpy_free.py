"""Removes the need for NumPy from EvalPlus's tests. They use it to compare floats, but a sandbox
may not have it."""

import ast

from haloforge.languages.python_parser import describe_parse_error, parse_module

# The source code of the stand-in, which takes the place of the line `import numpy as np`. Its
# `ndarray` exists only for the tests' `isinstance` checks. These are always false, because a
# program's results reach the tests as plain Python values.
NUMPY = '''\
class np:
    class ndarray:
        """No answer is one: what a solution gives crosses to its tests as plain data."""

    float64 = float32 = None

    @staticmethod
    def allclose(out, exp, rtol=1e-05, atol=1e-08):
        if isinstance(exp, (list, tuple)):
            same = isinstance(out, (list, tuple)) and len(out) == len(exp)
            return same and all(np.allclose(o, e, rtol, atol) for o, e in zip(out, exp))
        return out == exp or abs(out - exp) <= atol + rtol * abs(exp)

    class testing:
        @staticmethod
        def assert_allclose(out, exp, rtol=1e-07, atol=0):
            assert np.allclose(out, exp, rtol, atol), (out, exp)
'''
# The attributes of `np` that the stand-in has.
KNOWN = {"ndarray", "float64", "float32", "allclose", "testing"}


def without_numpy(test_code: str) -> str:
    """Returns `test_code` with its NumPy import replaced by a small stand-in in plain Python.

    Raises ValueError if the code does not parse, or uses parts of NumPy that the stand-in lacks.
    The message is the reason for leaving the row out.
    """
    try:
        tree = parse_module(test_code)
    except (SyntaxError, ValueError) as error:
        raise ValueError(
            f"its tests do not parse as Python: {describe_parse_error(error)}"
        ) from None
    used = {
        node.attr
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute)
        and isinstance(node.value, ast.Name)
        and node.value.id == "np"
    }
    if not used and "numpy" not in test_code:
        return test_code
    if not used <= KNOWN or "import numpy as np" not in test_code:
        raise ValueError("its tests need NumPy, which the sandbox does not have")
    return test_code.replace("import numpy as np\n", NUMPY, 1)
