- name: Make the folder for the renderer's drop-in
  ansible.builtin.file:
    path: /etc/systemd/system/grapevine-render.service.d
    state: directory
    mode: "0755"

- name: Name the folders that the renderer may write to
  ansible.builtin.copy:
    content: |
      [Service]
      {% for folder in grapevine_render_folders %}
      ReadWritePaths="{{ folder }}"
      {% endfor %}
    dest: /etc/systemd/system/grapevine-render.service.d/folders.conf
    mode: "0644"
  register: grapevine_folders

- name: Apply these folders
  ansible.builtin.shell: systemctl daemon-reload && systemctl try-restart grapevine-render
  changed_when: true
  when: grapevine_folders is changed

# A template can contain a password.
- name: Install templates and handlers from texts
  ansible.builtin.copy:
    content: "{{ grapevine_render[item] }}"
    dest: /etc/grapevine/render.d/{{ item }}.toml
    mode: "0600"
  loop: "{{ grapevine_render | list }}"
  when: grapevine_render[item] is truthy and grapevine_render[item] is not match('/')
  no_log: true
  diff: false
  notify: Reload the renderer

- name: Install templates and handlers from files of the host
  ansible.builtin.copy:
    src: "{{ grapevine_render[item] }}"
    remote_src: true
    dest: /etc/grapevine/render.d/{{ item }}.toml
    mode: "0600"
  loop: "{{ grapevine_render | list }}"
  when: grapevine_render[item] is truthy and grapevine_render[item] is match('/')
  diff: false
  notify: Reload the renderer

- name: Remove templates and handlers
  ansible.builtin.file:
    path: /etc/grapevine/render.d/{{ item }}.toml
    state: absent
  loop: "{{ grapevine_render | list }}"
  when: grapevine_render[item] is falsy
  notify: Reload the renderer

- name: Apply the good files
  ansible.builtin.meta: flush_handlers

- name: Check the templates and handlers
  ansible.builtin.command: grapevine render --check
  register: grapevine_render_check
  changed_when: false

- name: Show the warnings of that check
  ansible.builtin.debug:
    var: grapevine_render_check.stderr_lines
  when: grapevine_render_check.stderr | default('') is truthy

- name: Run the renderer
  ansible.builtin.systemd:
    name: grapevine-render
    enabled: true
    state: started
