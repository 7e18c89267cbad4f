# Required: one of pipeline_roles.
pipeline_role: ""
pipeline_roles: [zookeeper, kafka, samza, ingest]
pipeline_package: pipeline.deb
