# Not through systemd, which would leave the reason of a failure in the journal.
- name: Reload Grapevine
  ansible.builtin.command: grapevine reload
  changed_when: true
