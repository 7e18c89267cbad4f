- name: Put the previous configuration back
  ansible.builtin.copy:
    content: "{{ grapevine_previous.content | b64decode }}"
    dest: /etc/grapevine/grapevine.toml
    owner: grapevine
    group: root
    mode: "0600"
  when: grapevine_file.stat.exists
  no_log: true
  diff: false

- name: Remove the configuration, because there was none
  ansible.builtin.file:
    path: /etc/grapevine/grapevine.toml
    state: absent
  when: not grapevine_file.stat.exists

# The daemon may have applied a part of the refused file.
- name: Apply the previous configuration
  ansible.builtin.shell: "{{ grapevine_recovery }}"
  register: grapevine_restoring
  changed_when: true
  failed_when: false

- name: Show why the daemon has refused the configuration
  ansible.builtin.fail:
    msg: >-
      {{ grapevine_reason }} The previous file is back.
      {{ 'It has failed too: ' ~ grapevine_restoring.stderr if grapevine_restoring.rc else '' }}
