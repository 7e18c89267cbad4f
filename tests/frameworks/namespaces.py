"""Values of GRAPEVINE_NAMESPACE that all adapters must treat alike."""

import pytest

NAMESPACE_ERROR = "of GRAPEVINE_NAMESPACE is wrong; use 1 to 63 letters"
WRONG_NAMESPACES = ["a.b", "a/b", "staging\n", "\u00e4", "s" * 64]
_LONGEST = "s" * 63
_HASH = "60ed9b7a6df820cf"
# A name, a namespace, and their part of a topic. Later versions must keep these topics.
QUALIFIED_NAMES = [
    pytest.param("shop", "", "shop", id="empty"),
    pytest.param("n" * 38, _LONGEST, f"{'n' * 38}.{_LONGEST}", id="fits"),
    pytest.param("n" * 39, _LONGEST, f"{'n' * 39}.{_HASH}", id="too-long"),
    pytest.param("n" * 80, _LONGEST, f"{'n' * 80}.{_HASH}", id="longest"),
]
