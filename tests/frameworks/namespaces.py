"""What all adapters must refuse alike."""

NAMESPACE_ERROR = 'follow the changelog\'s upgrade step "Environments"'
WRONG_NAMES = ["", "a.b.c", "a.", ".a", "a.*", "a/b", "a\n", "\u00e4", "n" * 103]
