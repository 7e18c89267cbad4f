# Not through systemd, which would leave the reason of a failure in the journal.
- name: Reload Grapevine
  ansible.builtin.command: grapevine reload
  changed_when: true

- name: Reload the renderer
  ansible.builtin.shell: >-
    ! systemctl is-active --quiet grapevine-render ||
    systemctl kill --kill-who=main --signal=HUP grapevine-render
  changed_when: true
