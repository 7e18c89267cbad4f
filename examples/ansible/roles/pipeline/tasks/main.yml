- name: Check the role
  ansible.builtin.assert:
    that: pipeline_role in pipeline_roles
    fail_msg: Set pipeline_role to one of {{ pipeline_roles | join(', ') }}.
    quiet: true

- name: Check the settings
  ansible.builtin.assert:
    that: grapevine_settings is undefined or grapevine_settings is search(pipeline_group_line)
    fail_msg: >-
      grapevine_settings keeps the programs of the pipeline from their daemon.
      Add socket_group = "grapevine" to it, in the table [http].
    quiet: true
  vars:
    pipeline_group_line: (?m)^[^#\n]*socket_group\W+grapevine["']

- name: Update the list of packages, for Java
  ansible.builtin.command:
    cmd: apt-get update
    creates: /usr/bin/java

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pipeline_package }}"
    dest: /var/cache/pipeline.deb
    mode: "0644"

- name: Install the package, and Java
  ansible.builtin.apt:
    deb: /var/cache/pipeline.deb

- name: Give up the vote, if the host was a ZooKeeper
  ansible.builtin.command:
    cmd: /opt/pipeline/host/resign
    removes: /etc/systemd/system/multi-user.target.wants/pipeline-zookeeper.service
  when: pipeline_role != 'zookeeper'

# Before the new label, which restarts the other brokers: one must first take over the partitions.
- name: Stop the units of the other roles
  ansible.builtin.systemd:
    name: pipeline-{{ item }}
    enabled: false
    state: stopped
  loop: "{{ pipeline_roles | reject('equalto', pipeline_role) | list }}"

- name: Add to the labels and templates that the inventory gives this host
  ansible.builtin.set_fact:
    pipeline_labels: "{{ grapevine_labels | default({}) | combine({'role': pipeline_role}) }}"
    pipeline_render: >-
      {{ grapevine_render | default({}) |
         combine({'pipeline': '/opt/pipeline/render/' ~ pipeline_role ~ '.toml'}) }}
  no_log: true

- name: Run Grapevine with them
  ansible.builtin.include_role:
    name: grapevine
  vars:
    grapevine_labels: "{{ pipeline_labels }}"
    grapevine_render: "{{ pipeline_render }}"

- name: Run the unit of this role
  ansible.builtin.systemd:
    name: pipeline-{{ pipeline_role }}
    enabled: true
    state: started
