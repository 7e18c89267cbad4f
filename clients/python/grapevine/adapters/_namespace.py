"""GRAPEVINE_NAMESPACE separates copies of one application, such as staging and production, which
share their daemons: see docs/guide/frameworks.md."""

import os
import re


def read_namespace() -> str:
    """Empty if the variable is unset or empty. 63 is the limit of a namespace in Kubernetes."""
    namespace = os.environ.get("GRAPEVINE_NAMESPACE", "")
    if not re.fullmatch(r"[\w-]{0,63}", namespace, re.ASCII):
        raise ValueError(
            f"the value '{namespace}' of GRAPEVINE_NAMESPACE is wrong; "
            "use 1 to 63 letters, digits, - and _, or unset it"
        )
    return namespace
