"""Evaluates each line of the input as an expression, and prints its result or its error."""

import json
import sys
from typing import Any


def serve(names: dict[str, Any]) -> None:
    for line in sys.stdin:
        try:
            result = eval(json.loads(line), names)
        except Exception as error:
            result = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(result), flush=True)
