# shellcheck shell=bash
raftqueue quotas set 'team-a-*' --max-queues 2
raftqueue enqueue team-a-mail 1
raftqueue enqueue team-a-reports 1
