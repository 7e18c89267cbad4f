raise 'A host has one role: keep one recipe of pipeline.' if node.run_state['pipeline_role']

node.run_state['pipeline_role'] = 'kafka'
include_recipe 'pipeline::default'
