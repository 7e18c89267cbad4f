- name: Check the variables
  ansible.builtin.assert:
    that:
      - grapevine_package | length > 0
      - grapevine_invitation | length > 0 or (grapevine_key | length > 0 and grapevine_seeds | length > 0)
    fail_msg: Set grapevine_package and grapevine_invitation; or grapevine_key and grapevine_seeds.
    quiet: true

# systemd does not start the renderer if one is missing.
- name: Look for the renderer's folders
  ansible.builtin.stat:
    path: "{{ item }}"
    follow: true
  loop: "{{ grapevine_render_folders if grapevine_render | list else [] }}"
  register: grapevine_found

- name: Check these folders
  ansible.builtin.assert:
    that: item.item is abs and item.stat.isdir | default(false)
    fail_msg: >-
      {{ item.item }} is not the absolute path of a folder on this host.
      Correct grapevine_render_folders, or create the folder before this role runs.
    quiet: true
  loop: "{{ grapevine_found.results | default([]) }}"
  loop_control:
    label: "{{ item.item }}"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ grapevine_package }}"
    dest: /var/cache/grapevine.deb
    mode: "0644"

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/grapevine.deb

- name: Look for the configuration
  ansible.builtin.stat:
    path: /etc/grapevine/grapevine.toml
    get_checksum: false
  register: grapevine_file

# The file has keys, so its copy stays in memory.
- name: Remember the configuration
  ansible.builtin.slurp:
    src: /etc/grapevine/grapevine.toml
  register: grapevine_previous
  when: grapevine_file.stat.exists
  no_log: true

- name: Configure the daemon
  block:
    - name: Write the configuration
      ansible.builtin.template:
        src: grapevine.toml.j2
        dest: /etc/grapevine/grapevine.toml
        owner: grapevine
        group: root
        mode: "0600"
        # Without the service files, because a bad one is only corrected further down.
        validate: grapevine agent --check --config %s --services /nonexistent
      register: grapevine_configuration
      no_log: true
      diff: false
  rescue:
    # no_log hides the reason too. The errors of `agent --check` contain no key.
    - name: Show why the configuration was not written
      ansible.builtin.fail:
        msg: "{{ grapevine_configuration.stderr | default(grapevine_configuration.msg) }}"

- name: Reload the configuration
  ansible.builtin.command: grapevine reload --json
  register: grapevine_reloading
  changed_when: true
  failed_when: false
  when: grapevine_configuration is changed

# A reload also fails for a bad service file, which is only corrected further down.
- name: Ask why the reload has failed
  ansible.builtin.command: grapevine info --json
  register: grapevine_info
  changed_when: false
  failed_when: false
  when: grapevine_reloading is not skipped and grapevine_reloading.rc not in [0, 3, 5]

# A restart with a refused file would take the host out of its overlay.
- name: Take a refused configuration back
  ansible.builtin.include_tasks: restore.yml
  vars:
    grapevine_reason: "{{ grapevine_reloading.stderr }}"
    grapevine_recovery: grapevine reload
  when:
    - grapevine_info is not skipped
    - >-
      grapevine_reloading.stdout == '' or grapevine_info.rc != 0 or
      (grapevine_info.stdout | from_json).conditions | map(attribute='name') |
      intersect(['reload_failed', 'overlay_failed']) | length > 0

# A reload cannot apply settings such as dns.bind. Its exit code is 3 or 5 if no daemon answers.
- name: Run the daemon with this configuration
  ansible.builtin.systemd:
    name: grapevine
    enabled: true
    state: "{{ 'restarted' if grapevine_needs_restart | bool else 'started' }}"
  vars:
    grapevine_needs_restart: >-
      {{ grapevine_reloading is not skipped and (grapevine_reloading.rc in [3, 5] or
         (grapevine_reloading.stdout | from_json).keys_needing_restart | length > 0) }}
  register: grapevine_starting
  ignore_errors: "{{ grapevine_configuration is changed and not ansible_check_mode }}"

# Only a start shows that a new port of the API is taken. The daemon must not stay down for that.
- name: Take back a configuration with which the daemon does not start
  ansible.builtin.include_tasks: restore.yml
  vars:
    grapevine_reason: "{{ grapevine_starting.msg }}"
    grapevine_recovery: systemctl reset-failed grapevine; systemctl restart grapevine
  when: grapevine_starting is failed

- name: Ask whether the host is a member
  ansible.builtin.command: grapevine admission --overlay {{ grapevine_overlay | quote }} --json
  register: grapevine_standing
  changed_when: false
  failed_when: false
  when: grapevine_invitation is truthy

# A host that has retired answers with another error, and stays out.
- name: Join with the invitation
  when:
    - grapevine_invitation is truthy
    - not ansible_check_mode
    - >-
      grapevine_standing.rc == 4 or (grapevine_standing.rc == 0 and
      ((grapevine_standing.stdout | from_json).refusal | default('') is truthy or
       (grapevine_standing.stdout | from_json).hosts | length < 2 and
       (grapevine_standing.stdout | from_json).mode == 'off'))
  block:
    - name: Give the invitation to the daemon
      ansible.builtin.command:
        cmd: grapevine join - --timeout {{ grapevine_join_seconds }}s
        stdin: "{{ grapevine_invitation }}"
      register: grapevine_joining
      changed_when: true
      no_log: true
  rescue:
    # The errors of `join` never repeat the invitation.
    - name: Show why the host has not joined
      ansible.builtin.fail:
        msg: "{{ grapevine_joining.stderr | default(grapevine_joining.msg) }}"

- name: Let programs find services by name
  ansible.builtin.command: grapevine dns enable --json
  register: grapevine_resolver
  changed_when: grapevine_resolver.rc == 0 and (grapevine_resolver.stdout | from_json).is_changed
  when: grapevine_dns | bool

# A health check can contain a password.
- name: Register services
  ansible.builtin.copy:
    content: "{{ grapevine_services[item] }}"
    dest: /etc/grapevine/services.d/{{ item }}.toml
    owner: grapevine
    group: root
    mode: "0600"
  loop: "{{ grapevine_services | list }}"
  when: grapevine_services[item] is truthy
  no_log: true
  diff: false
  notify: Reload Grapevine

- name: Deregister services
  ansible.builtin.file:
    path: /etc/grapevine/services.d/{{ item }}.toml
    state: absent
  loop: "{{ grapevine_services | list }}"
  when: grapevine_services[item] is falsy
  notify: Reload Grapevine

- name: Apply the service files
  ansible.builtin.meta: flush_handlers

- name: Check the files that earlier runs have written
  ansible.builtin.command: grapevine agent --check
  changed_when: false

- name: Wait until the host has joined; if it does not, see `grapevine status` there
  ansible.builtin.command: >-
    grapevine members --overlay {{ grapevine_overlay | quote }} --status alive --json
  register: grapevine_alive
  until: >-
    grapevine_alive.rc == 0 and
    (grapevine_alive.stdout | from_json).members | length >= grapevine_members_min | int
  retries: "{{ grapevine_join_seconds }}"
  delay: 1
  changed_when: false
  when: not ansible_check_mode

# Only now, so that no template sees a host that is alone.
- name: Set up the renderer
  ansible.builtin.include_tasks: render.yml
  when: grapevine_render | list | length > 0
