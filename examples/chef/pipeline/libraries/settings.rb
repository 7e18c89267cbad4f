# What the pipeline needs of the attribute grapevine.settings.
module PipelineSettings
  module_function

  def check(settings)
    return if settings.match?(/^[^#\n]*socket_group\W+grapevine["']/)

    raise 'The attribute grapevine.settings keeps the programs of the pipeline from their ' \
          'daemon. Add socket_group = "grapevine" to it, in the table [http].'
  end
end
