//! Random requests, sent to a real etcd and to this lab. Every answer has to be the same, and in the end the whole history.

use std::fmt;

use etcd_api::{
    Client, CompactionRequest, Compare, DeleteRangeRequest, KeyValue, LeaseGrantRequest, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, OpRequest, OpResponse, PutRequest, RangeRequest, RangeResponse, RequestOp,
    ResponseHeader, TargetUnion, TxnRequest, TxnResponse, WatchCreateRequest, WatchRequest, WatchUnion, rpc,
};
use etcd_bench::Group;
use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, any, prop_assert_eq, prop_oneof};
use proptest::sample::select;
use proptest::test_runner::{Config, TestCaseError, TestRunner};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status};

/// The requests of a case, at most.
const LENGTH: usize = 40;

/// The key that ends a case: no other request writes it.
const END: &[u8] = b"~end";

/// A request. Its revisions count from the beginning of the case: 0 stands for no revision, 1 for the one before it, which is compacted.
#[derive(Clone)]
enum Step {
    Range(RangeRequest),
    Put(PutRequest),
    Delete(DeleteRangeRequest),
    Txn(TxnRequest),
    Compact(i64),
    Grant { lease: i64, ttl: i64 },
    Revoke(i64),
    TimeToLive(i64),
}

impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(request) => request.fmt(f),
            Self::Put(request) => request.fmt(f),
            Self::Delete(request) => request.fmt(f),
            Self::Txn(request) => request.fmt(f),
            Self::Compact(revision) => write!(f, "Compact {revision}"),
            Self::Grant { lease, ttl } => write!(f, "Grant {lease} for {ttl} s"),
            Self::Revoke(lease) => write!(f, "Revoke {lease}"),
            Self::TimeToLive(lease) => write!(f, "TimeToLive {lease}"),
        }
    }
}

fn key() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![12 => select(vec!["a", "ab", "b", "c"]), 1 => Just("")]
        .prop_map(|key| key.as_bytes().to_vec())
}

/// The end of a range: usually none; also before its key, and `\0`, which is the end of all keys.
fn end() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![3 => Just(""), 3 => select(vec!["ab", "b", "c", "d", "\0"])]
        .prop_map(|key| key.as_bytes().to_vec())
}

fn revision() -> impl Strategy<Value = i64> {
    prop_oneof![4 => Just(0), 1 => 1..12i64]
}

fn lease() -> impl Strategy<Value = i64> {
    prop_oneof![4 => Just(0), 1 => 1..4i64]
}

fn range() -> impl Strategy<Value = RangeRequest> {
    let filters = [revision(), revision(), revision(), revision()];
    let switches = (any::<bool>(), any::<bool>(), 0..10u8);
    (key(), end(), 0..4i64, revision(), 0..3i32, 0..5i32, filters, switches).prop_map(
        |(
            key,
            range_end,
            limit,
            revision,
            sort_order,
            sort_target,
            filters,
            (serializable, keys_only, count),
        )| {
            let [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision] = filters;
            RangeRequest {
                key,
                range_end,
                limit,
                revision,
                sort_order,
                sort_target,
                serializable,
                keys_only,
                count_only: count == 0,
                min_mod_revision,
                max_mod_revision,
                min_create_revision,
                max_create_revision,
            }
        },
    )
}

fn put() -> impl Strategy<Value = PutRequest> {
    let value = select(vec!["", "x", "y"]);
    (key(), value, lease(), any::<bool>(), 0..10u8).prop_map(|(key, value, lease, prev_kv, ignore)| {
        let (ignore_value, ignore_lease) = (ignore == 0, ignore == 1 || ignore == 2);
        // Whether both a value and its refusal may be there is asked, too, now and then.
        let value = if ignore_value && !prev_kv { "" } else { value }.into();
        let lease = if ignore_lease && !prev_kv { 0 } else { lease };
        PutRequest { key, value, lease, prev_kv, ignore_value, ignore_lease }
    })
}

fn delete() -> impl Strategy<Value = DeleteRangeRequest> {
    (key(), end(), any::<bool>()).prop_map(|(key, range_end, prev_kv)| DeleteRangeRequest {
        key,
        range_end,
        prev_kv,
    })
}

fn condition() -> impl Strategy<Value = Compare> {
    let value = prop_oneof![
        (0..4i64).prop_map(TargetUnion::Version),
        revision().prop_map(TargetUnion::CreateRevision),
        revision().prop_map(TargetUnion::ModRevision),
        select(vec!["", "x", "y"]).prop_map(|value| TargetUnion::Value(value.into())),
        lease().prop_map(TargetUnion::Lease),
    ];
    (0..4i32, key(), end(), value).prop_map(|(result, key, range_end, value)| {
        let target = match value {
            TargetUnion::Version(_) => 0,
            TargetUnion::CreateRevision(_) => 1,
            TargetUnion::ModRevision(_) => 2,
            TargetUnion::Value(_) => 3,
            TargetUnion::Lease(_) => 4,
        };
        Compare { result, target, key, range_end, target_union: Some(value) }
    })
}

fn txn() -> impl Strategy<Value = TxnRequest> {
    // Etcd 3.4 overlooks that a deletion up to the last key and a put are about the same key. If the put keeps the value or the lease,
    // all its servers end with a panic.
    let bounded = delete().prop_map(|delete| match &*delete.range_end {
        [0] => DeleteRangeRequest { range_end: b"d".to_vec(), ..delete },
        _ => delete,
    });
    let operation = prop_oneof![
        range().prop_map(OpRequest::Range),
        put().prop_map(OpRequest::Put),
        bounded.prop_map(OpRequest::DeleteRange),
    ];
    let of = |operation: OpRequest| RequestOp { request: Some(operation) };
    let operation = operation.prop_map(of).boxed();
    let txn = |operation| {
        let operations = vec(operation, 0..4).boxed();
        (vec(condition(), 0..3), operations.clone(), operations)
            .prop_map(|(compare, success, failure)| TxnRequest { compare, success, failure })
    };
    let nested = txn(operation.clone()).prop_map(move |txn| of(OpRequest::Txn(txn)));
    txn(prop_oneof![6 => operation, 1 => nested].boxed())
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => range().prop_map(Step::Range),
        6 => put().prop_map(Step::Put),
        2 => delete().prop_map(Step::Delete),
        4 => txn().prop_map(Step::Txn),
        1 => (1..12i64).prop_map(Step::Compact),
        1 => (1..4i64, 500..600i64).prop_map(|(lease, ttl)| Step::Grant { lease, ttl }),
        1 => (1..4i64).prop_map(Step::Revoke),
        1 => (1..4i64).prop_map(Step::TimeToLive),
    ]
}

/// One of both groups, in one case.
struct Side<'a> {
    client: &'a Client,
    /// The revision at the beginning.
    base: i64,
    /// The number that is added to those of leases, so that each case has its own.
    leases: i64,
}

/// An answer in which revisions and leases count from the beginning of the case, or an error's code and text.
type Answer = Result<String, (Code, String)>;

impl<'a> Side<'a> {
    /// Removes all keys and their history.
    async fn begin(client: &'a Client, case: i64) -> Result<Self, Status> {
        let put = PutRequest { key: END.to_vec(), ..Default::default() };
        client.call(rpc::PUT, put).await?;
        let all = DeleteRangeRequest { key: vec![0], range_end: vec![0], prev_kv: false };
        let base = client.call(rpc::DELETE_RANGE, all).await?.header.unwrap_or_default().revision;
        client.call(rpc::COMPACT, CompactionRequest { revision: base, physical: false }).await?;
        Ok(Self { client, base, leases: case * 10 })
    }

    /// The revision that the servers know by another number.
    fn revision(&self, relative: &mut i64) {
        if *relative > 0 {
            *relative += self.base - 2;
        }
    }

    fn relative(&self, revision: &mut i64) {
        if *revision > 0 {
            *revision += 2 - self.base;
        }
    }

    fn lease(&self, number: &mut i64) {
        if *number > 0 {
            *number += self.leases;
        }
    }

    fn range(&self, mut request: RangeRequest) -> RangeRequest {
        let RangeRequest {
            min_mod_revision, max_mod_revision, min_create_revision, max_create_revision, ..
        } = &mut request;
        let filters = [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision];
        filters.into_iter().for_each(|revision| self.revision(revision));
        self.revision(&mut request.revision);
        request
    }

    fn put(&self, mut request: PutRequest) -> PutRequest {
        self.lease(&mut request.lease);
        request
    }

    fn txn(&self, mut request: TxnRequest) -> TxnRequest {
        for condition in &mut request.compare {
            match &mut condition.target_union {
                Some(TargetUnion::CreateRevision(revision) | TargetUnion::ModRevision(revision)) => {
                    self.revision(revision);
                }
                Some(TargetUnion::Lease(lease)) => self.lease(lease),
                _ => {}
            }
        }
        for operation in request.success.iter_mut().chain(&mut request.failure) {
            operation.request = operation.request.take().map(|operation| match operation {
                OpRequest::Range(range) => OpRequest::Range(self.range(range)),
                OpRequest::Put(put) => OpRequest::Put(self.put(put)),
                OpRequest::Txn(txn) => OpRequest::Txn(self.txn(txn)),
                delete @ OpRequest::DeleteRange(_) => delete,
            });
        }
        request
    }

    /// Keeps of a header only its revision, counted from the beginning.
    fn header(&self, header: &mut Option<ResponseHeader>) {
        let mut revision = header.take().unwrap_or_default().revision;
        self.relative(&mut revision);
        *header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
    }

    fn kvs<'k>(&self, kvs: impl IntoIterator<Item = &'k mut KeyValue>) {
        for kv in kvs {
            self.relative(&mut kv.create_revision);
            self.relative(&mut kv.mod_revision);
            kv.lease -= if kv.lease > 0 { self.leases } else { 0 };
        }
    }

    fn ranged(&self, response: &mut RangeResponse) {
        self.header(&mut response.header);
        self.kvs(&mut response.kvs);
    }

    fn transacted(&self, response: &mut TxnResponse) {
        self.header(&mut response.header);
        for operation in response.responses.iter_mut().filter_map(|operation| operation.response.as_mut()) {
            match operation {
                OpResponse::Range(range) => self.ranged(range),
                OpResponse::Put(put) => {
                    self.header(&mut put.header);
                    self.kvs(&mut put.prev_kv);
                }
                OpResponse::DeleteRange(delete) => {
                    self.header(&mut delete.header);
                    self.kvs(&mut delete.prev_kvs);
                }
                OpResponse::Txn(txn) => self.transacted(txn),
            }
        }
    }

    async fn take(&self, step: Step) -> Result<String, Status> {
        let client = self.client;
        Ok(match step {
            Step::Range(range) => {
                let mut response = client.call(rpc::RANGE, self.range(range)).await?;
                self.ranged(&mut response);
                format!("{response:?}")
            }
            Step::Put(put) => {
                let mut response = client.call(rpc::PUT, self.put(put)).await?;
                self.header(&mut response.header);
                self.kvs(&mut response.prev_kv);
                format!("{response:?}")
            }
            Step::Delete(delete) => {
                let mut response = client.call(rpc::DELETE_RANGE, delete).await?;
                self.header(&mut response.header);
                self.kvs(&mut response.prev_kvs);
                format!("{response:?}")
            }
            Step::Txn(txn) => {
                let mut response = client.call(rpc::TXN, self.txn(txn)).await?;
                self.transacted(&mut response);
                format!("{response:?}")
            }
            Step::Compact(mut revision) => {
                self.revision(&mut revision);
                let mut response =
                    client.call(rpc::COMPACT, CompactionRequest { revision, physical: false }).await?;
                self.header(&mut response.header);
                format!("{response:?}")
            }
            Step::Grant { lease, ttl } => {
                let id = lease + self.leases;
                let mut response = client.call(rpc::LEASE_GRANT, LeaseGrantRequest { ttl, id }).await?;
                self.header(&mut response.header);
                response.id -= self.leases;
                format!("{response:?}")
            }
            Step::Revoke(lease) => {
                let id = lease + self.leases;
                let mut response = client.call(rpc::LEASE_REVOKE, LeaseRevokeRequest { id }).await?;
                self.header(&mut response.header);
                format!("{response:?}")
            }
            Step::TimeToLive(lease) => {
                let request = LeaseTimeToLiveRequest { id: lease + self.leases, keys: true };
                let mut response = client.call(rpc::LEASE_TIME_TO_LIVE, request).await?;
                self.header(&mut response.header);
                response.id -= self.leases;
                // The time differs, and etcd names keys in any order.
                response.ttl = response.ttl.signum();
                response.keys.sort();
                format!("{response:?}")
            }
        })
    }

    /// The events since the beginning, or the reason why they cannot be seen any more.
    async fn history(&self) -> Result<String, Status> {
        self.client.call(rpc::PUT, PutRequest { key: END.to_vec(), ..Default::default() }).await?;
        let create = WatchCreateRequest {
            key: vec![0],
            range_end: vec![0],
            start_revision: self.base + 1,
            prev_kv: true,
            ..Default::default()
        };
        let request = WatchRequest { request_union: Some(WatchUnion::Create(create)) };
        // Only when both directions have ended does the server end the watch.
        let (_open, end) = mpsc::channel(1);
        let requests = tokio_stream::once(request).chain(ReceiverStream::new(end));
        let mut responses = self.client.stream(rpc::WATCH, requests).await?;
        let mut history = String::new();
        while let Some(response) = responses.next().await {
            let mut response = response?;
            if response.canceled {
                self.relative(&mut response.compact_revision);
                return Ok(format!("compacted at {}", response.compact_revision));
            }
            for event in &mut response.events {
                self.kvs(event.kv.iter_mut().chain(&mut event.prev_kv));
                history += &format!("{event:?}\n");
                if event.kv.as_ref().is_some_and(|kv| kv.key == END) {
                    return Ok(history);
                }
            }
        }
        Err(Status::internal("the watch ended by itself"))
    }
}

fn refusal(status: Status) -> (Code, String) {
    (status.code(), status.message().to_owned())
}

/// Discards a case in which etcd is unavailable, as on a busy machine. Every error of this lab counts as its answer.
fn answer(result: Result<String, Status>) -> Result<Answer, TestCaseError> {
    match result {
        Err(status) if matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded) => {
            Err(TestCaseError::reject(status.message().to_owned()))
        }
        result => Ok(result.map_err(refusal)),
    }
}

async fn case(number: i64, groups: [&Group; 2], steps: Vec<Step>) -> Result<(), TestCaseError> {
    // A connection of its own for each case: the library of this client closes one on which many watches were given up.
    let sides = groups.map(|group| Client::new(group.endpoints()).unwrap());
    for client in &sides {
        // Only at the leader are reads without a quorum never behind.
        super::leader(client).await;
    }
    let (etcd, lab) = tokio::join!(Side::begin(&sides[0], number), Side::begin(&sides[1], number));
    let (lab, etcd) = (lab?, etcd.map_err(|status| TestCaseError::reject(status.message().to_owned()))?);
    for step in steps {
        let (expected, found) = tokio::join!(etcd.take(step.clone()), lab.take(step.clone()));
        prop_assert_eq!(
            answer(expected)?,
            found.map_err(refusal),
            "etcd's answer is on the left, to {:?}",
            step
        );
    }
    let (expected, found) = tokio::join!(etcd.history(), lab.history());
    prop_assert_eq!(answer(expected)?, found.map_err(refusal), "etcd's history is on the left");
    for lease in 1..4 {
        // Most of them do not exist.
        let _maybe_lost = tokio::join!(etcd.take(Step::Revoke(lease)), lab.take(Step::Revoke(lease)));
    }
    Ok(())
}

fn compare(etcd: &Group, lab: &Group, cases: u32) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let config = Config {
        cases,
        max_global_rejects: 2 + cases / 100,
        max_shrink_iters: 400,
        failure_persistence: None,
        ..Config::default()
    };
    let number = std::cell::Cell::new(0);
    let tried = TestRunner::new(config).run(&vec(step(), 1..LENGTH), |steps| {
        number.set(number.get() + 1);
        runtime.block_on(case(number.get(), [etcd, lab], steps))
    });
    if let Err(problem) = tried {
        panic!("{problem}");
    }
}

#[test]
fn random_requests_have_the_answers_of_etcd() {
    if let Some(etcd) = super::etcd() {
        compare(&etcd, &super::lab(), 20);
    }
}

#[test]
#[ignore = "takes minutes: 100,000 random requests"]
fn a_hundred_thousand_random_requests_have_the_answers_of_etcd() {
    if let Some(etcd) = super::etcd() {
        compare(&etcd, &super::lab(), 100_000 / u32::try_from(LENGTH / 2).unwrap());
    }
}

#[test]
#[ignore = "tests the comparison, not the lab: two groups of the real etcd"]
fn random_requests_have_equal_answers_from_two_groups_of_etcd() {
    if let (Some(one), Some(other)) = (super::etcd(), super::etcd()) {
        compare(&one, &other, 100);
    }
}
