# See docs/guide/configuration-management.md.
- name: Run Grapevine on all hosts
  hosts: all
  become: true
  gather_facts: false
  roles:
    - grapevine
