"""The upgrade step "Environments", which all adapters must follow alike."""

import pytest

NAMESPACE_ERROR = 'follow the changelog\'s upgrade step "Environments"'
_LONGEST = "s" * 63
_HASH = "60ed9b7a6df820cf"
# A name and a GRAPEVINE_NAMESPACE of 0.8.0, and the name that the step makes of them.
QUALIFIED_NAMES = [
    pytest.param("shop", "staging", "shop.staging", id="usual"),
    pytest.param("n" * 38, _LONGEST, f"{'n' * 38}.{_LONGEST}", id="fits"),
    pytest.param("n" * 39, _LONGEST, f"{'n' * 39}.{_HASH}", id="too-long"),
]
WRONG_NAMES = ["", "a.b.c", "a.", ".a", "a.*", "a/b", "a\n", "\u00e4", "n" * 103]
