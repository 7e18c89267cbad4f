# See docs/tutorial/pipeline.md.
- name: Give each host its role in the pipeline
  hosts: all
  become: true
  gather_facts: false
  roles:
    - pipeline
