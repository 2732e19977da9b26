# The state of the servers.

# How large files are, how long the log is, how long something took and the patch version differ.
without_sizes() {
    sed -E 's/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex|hash)":[0-9]+/"\1":…/g; s/[0-9.]+ [kM]?B/SIZE/; s/[0-9]+, [0-9]+, [0-9]+, $/…/
        s/3\.4\.[0-9]+/3.4/; s/took = .*/took …/; s/, [0-9]+$/, HASH/'
}

etcdctl put a 1
etcdctl endpoint status -w json | without_sizes
etcdctl endpoint status | without_sizes
etcdctl endpoint health | without_sizes
AT=$ALL etcdctl endpoint health | without_sizes | wc -l
etcdctl endpoint hashkv | without_sizes
AT=http://$LEADER etcdctl endpoint status | without_sizes
AT=http://$LEADER etcdctl defrag
echo "members with a status: $(quietly endpoint status --cluster | grep -c ', 3\.4\.')"
# A linearizable read makes each member catch up.
for member in ${ALL//,/ }; do AT=$member quietly get a > /dev/null; done
echo "different hashes: $(AT=$ALL quietly endpoint hashkv | cut -d ' ' -f 2 | sort -u | wc -l)"
etcdctl alarm list
etcdctl alarm disarm
etcdctl defrag
etcdctl snapshot save "$SCRATCH/snapshot"

# Leadership goes to another member, and only the leader can give it away.
follower=$(AT=$FOLLOWER quietly endpoint status | cut -d ' ' -f 2 | tr -d ,)
etcdctl move-leader 1234
AT=$ALL etcdctl move-leader "$follower"
etcdctl get a
