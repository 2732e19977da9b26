//! HTTP/1 on the client port.

use std::env;

use regex::Regex;
use serde_json::Value;

use crate::{Group, http, post};

/// Requests, one a line.
const SESSION: &str = r#"kv/put {"key":"aw==","value":"+/8=","unknown":1}
kv/put {"key":"aw==","value":"dg==","prevKv":true}
kv/range {"key":"AA==","range_end":"AA==","sort_order":"DESCEND","sort_target":3,"limit":"5","revision":2}
kv/range {}
kv/range {"key":"aw==","revision":99}
kv/txn {"compare":[{"key":"aw==","target":"MOD","version":2}],"failure":[{"requestRange":{"key":"aw=="}}]}
kv/txn {"compare":[{"key":"aw==","result":"NOT_EQUAL","version":"0"}],"success":[{"request_delete_range":{"key":"aw=="}}]}
lease/grant {"ID":"7","TTL":600}
lease/grant {"ID":7,"TTL":600}
lease/keepalive {"ID":7}
lease/leases {}
election/campaign {"name":"ZQ==","lease":7,"value":"dg=="}
election/leader {"name":"ZQ=="}
lock/lock {"name":"bA==","lease":7}
kv/lease/revoke {"ID":7}
lease/revoke {"ID":7}
lease/timetolive {"ID":7}
election/leader {"name":"ZQ=="}
kv/compaction {"revision":3}
auth/role/add {"name":"r"}
auth/role/grant {"name":"r","perm":{"permType":"READWRITE","key":"YQ=="}}
auth/role/get {"role":"r"}
maintenance/alarm {"action":"ACTIVATE","memberID":"1","alarm":"NOSPACE"}
kv/put {"key":"aw=="}"#;

#[test]
fn json_answers_are_those_of_etcd() {
    let etcd = match etcd_bench::Group::of_etcd(&env::temp_dir(), 1) {
        Err(error @ etcd_bench::GroupError::NoEtcd) => return etcd_bench::skip_test(error),
        etcd => etcd.unwrap(),
    };
    let group = Group::up("--servers 1");
    let ids = Regex::new(r#""(cluster_id|member_id|raft_term)":"[0-9]+""#).unwrap();
    let long = format!(r#"kv/txn {{"compare":[{}]}}"#, [r#"{"key":"aw=="}"#; 129].join(","));
    for (path, body) in [&*long].into_iter().chain(SESSION.lines()).map(|line| line.split_once(' ').unwrap())
    {
        let [expected, found] = [&etcd.endpoints()[0], &group.host(1)].map(|host| {
            let (status, text) = http(host, &format!("POST /v3/{path}"), "", body);
            let json: Value = serde_json::from_str(&ids.replace_all(&text, r#""$1":0"#)).unwrap();
            // etcd 3.4 sends alarms without a header.
            (status, json.get("alarms").unwrap_or(&json).clone())
        });
        assert_eq!(expected, found, "{path} {body}");
    }
    let [known, ours] =
        [&etcd.endpoints()[0], &group.host(1)].map(|host| http(host, "GET /metrics", "", "").1);
    for line in ours.lines().filter(|line| line.starts_with("# TYPE")) {
        assert!(known.contains(line), "etcd has no `{line}`");
    }
}

#[test]
fn pages_say_how_the_server_is_and_bad_requests_why() {
    let group = Group::up("--servers 1");
    let host = group.host(1);
    assert_eq!(http(&host, "GET /health", "", ""), (200, r#"{"health":"true"}"#.to_owned()));
    assert_eq!(post(&host, "", "health/check", "")["status"], "SERVING");
    post(&host, "", "kv/put", "\u{feff}{\r\n\"key\": \"aw\"\r\n}\r\n");
    for (request, headers, body, status, text) in [
        ("GET /version", "", "", 200, r#""etcdserver":"3.4.31""#),
        ("GET /livez", "", "", 200, "ok\n"),
        ("GET /readyz?verbose", "", "", 200, "[+]linearizable_read ok\nok\n"),
        ("GET /readyz/data_corruption", "", "", 200, "ok\n"),
        ("GET /livez/data_corruption", "", "", 404, "Not Found"),
        ("GET /metrics", "", "", 200, "\netcd_debugging_mvcc_keys_total 1\n"),
        ("GET /v3/kv/range", "", "", 405, "Method"),
        ("GET /v2/keys", "", "", 404, "Not Found"),
        ("POST /v3/kv/put", "", r#"{"key":"a b"}"#, 400, "key: expected a string in base64"),
        ("POST /v3/kv/put", "", r#"{"key":"aw==""#, 400, "complete"),
        ("POST /v3/kv/put", "", r#"{"key":"aw=="}{}"#, 400, "one JSON object"),
        ("POST /v3/kv/range", "", r#"{"sort_order":"UP"}"#, 400, "sort_order: "),
        ("POST /v3/kv/put", "Origin: null\r\n", "", 403, "web pages"),
    ] {
        let answer = http(&host, request, headers, body);
        assert!(answer.0 == status && answer.1.contains(text), "{request} {body}: {answer:?}");
    }
}
