# For chef-solo, with the folder that docs/tutorial/pipeline.md makes.
cookbook_path '/srv/chef/cookbooks'
data_bag_path '/srv/chef/data_bags'
