# frozen_string_literal: true

Gem::Specification.new do |spec|
  spec.name = 'grapevine'
  spec.version = '0.9.0'
  spec.summary = 'The client of the Grapevine gossip daemon'
  spec.authors = ['The Grapevine authors']
  spec.license = 'Apache-2.0'
  spec.required_ruby_version = '>= 3.1'
  spec.files = Dir['README.md', 'lib/**/*.rb', base: __dir__]
end
