AllCops:
  TargetRubyVersion: 3.1
  NewCops: enable
  SuggestExtensions: false
Layout/LineLength:
  Max: 100
# The project limits the length of lines and functions, and leaves the rest to reviews.
Metrics:
  Enabled: false
# The gem is in no registry.
Gemspec/RequireMFA:
  Enabled: false
# Ruby 3.1 has no anonymous block beside keywords, and 3.3.0 has none within a block.
Naming/BlockForwarding:
  EnforcedStyle: explicit
