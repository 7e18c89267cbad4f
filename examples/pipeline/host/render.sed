# Adapts a file of roles/ to the host's renderer, which is root, has another folder and another
# PATH, and is not the parent of the program.
s|^target = "|&/var/lib/pipeline/@ROLE@/|
/^turns = /i reload = ["systemctl", "try-restart", "pipeline-@ROLE@"]
/^command = /i user = "pipeline"
s|^command = \["|&/opt/pipeline/bin/|
# host/start writes this record.
/^\[handler/,$ s|members = true|&, records = ["started"]|
