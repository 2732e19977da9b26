//! The remote procedures: where each is found, and the messages that it exchanges.

use std::fmt;
use std::marker::PhantomData;

use crate::messages::*;

/// A remote procedure with requests `Q` and responses `R`.
pub struct Rpc<Q, R> {
    /// The path by which HTTP finds it.
    pub path: &'static str,
    messages: PhantomData<fn(Q) -> R>,
}

impl<Q, R> Clone for Rpc<Q, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<Q, R> Copy for Rpc<Q, R> {}

impl<Q, R> fmt::Debug for Rpc<Q, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.path)
    }
}

macro_rules! rpcs {
    ($($name:ident: $request:ident => $response:ident, $path:literal;)*) => {
        $(
            #[doc = concat!("`", $path, "`")]
            pub const $name: Rpc<$request, $response> = Rpc { path: $path, messages: PhantomData };
        )*

        /// The paths of all procedures.
        pub const PATHS: &[&str] = &[$($path),*];
    };
}

rpcs! {
RANGE: RangeRequest => RangeResponse, "/etcdserverpb.KV/Range";
PUT: PutRequest => PutResponse, "/etcdserverpb.KV/Put";
DELETE_RANGE: DeleteRangeRequest => DeleteRangeResponse, "/etcdserverpb.KV/DeleteRange";
TXN: TxnRequest => TxnResponse, "/etcdserverpb.KV/Txn";
COMPACT: CompactionRequest => CompactionResponse, "/etcdserverpb.KV/Compact";
WATCH: WatchRequest => WatchResponse, "/etcdserverpb.Watch/Watch";
LEASE_GRANT: LeaseGrantRequest => LeaseGrantResponse, "/etcdserverpb.Lease/LeaseGrant";
LEASE_REVOKE: LeaseRevokeRequest => LeaseRevokeResponse, "/etcdserverpb.Lease/LeaseRevoke";
LEASE_KEEP_ALIVE: LeaseKeepAliveRequest => LeaseKeepAliveResponse, "/etcdserverpb.Lease/LeaseKeepAlive";
LEASE_TIME_TO_LIVE: LeaseTimeToLiveRequest => LeaseTimeToLiveResponse, "/etcdserverpb.Lease/LeaseTimeToLive";
LEASE_LEASES: LeaseLeasesRequest => LeaseLeasesResponse, "/etcdserverpb.Lease/LeaseLeases";
MEMBER_ADD: MemberAddRequest => MemberAddResponse, "/etcdserverpb.Cluster/MemberAdd";
MEMBER_REMOVE: MemberRemoveRequest => MemberRemoveResponse, "/etcdserverpb.Cluster/MemberRemove";
MEMBER_UPDATE: MemberUpdateRequest => MemberUpdateResponse, "/etcdserverpb.Cluster/MemberUpdate";
MEMBER_LIST: MemberListRequest => MemberListResponse, "/etcdserverpb.Cluster/MemberList";
MEMBER_PROMOTE: MemberPromoteRequest => MemberPromoteResponse, "/etcdserverpb.Cluster/MemberPromote";
ALARM: AlarmRequest => AlarmResponse, "/etcdserverpb.Maintenance/Alarm";
STATUS: StatusRequest => StatusResponse, "/etcdserverpb.Maintenance/Status";
DEFRAGMENT: DefragmentRequest => DefragmentResponse, "/etcdserverpb.Maintenance/Defragment";
HASH: HashRequest => HashResponse, "/etcdserverpb.Maintenance/Hash";
HASH_KV: HashKVRequest => HashKVResponse, "/etcdserverpb.Maintenance/HashKV";
SNAPSHOT: SnapshotRequest => SnapshotResponse, "/etcdserverpb.Maintenance/Snapshot";
MOVE_LEADER: MoveLeaderRequest => MoveLeaderResponse, "/etcdserverpb.Maintenance/MoveLeader";
DOWNGRADE: DowngradeRequest => DowngradeResponse, "/etcdserverpb.Maintenance/Downgrade";
AUTH_ENABLE: AuthEnableRequest => AuthEnableResponse, "/etcdserverpb.Auth/AuthEnable";
AUTH_DISABLE: AuthDisableRequest => AuthDisableResponse, "/etcdserverpb.Auth/AuthDisable";
AUTH_STATUS: AuthStatusRequest => AuthStatusResponse, "/etcdserverpb.Auth/AuthStatus";
AUTHENTICATE: AuthenticateRequest => AuthenticateResponse, "/etcdserverpb.Auth/Authenticate";
USER_ADD: AuthUserAddRequest => AuthUserAddResponse, "/etcdserverpb.Auth/UserAdd";
USER_GET: AuthUserGetRequest => AuthUserGetResponse, "/etcdserverpb.Auth/UserGet";
USER_LIST: AuthUserListRequest => AuthUserListResponse, "/etcdserverpb.Auth/UserList";
USER_DELETE: AuthUserDeleteRequest => AuthUserDeleteResponse, "/etcdserverpb.Auth/UserDelete";
USER_CHANGE_PASSWORD: AuthUserChangePasswordRequest => AuthUserChangePasswordResponse, "/etcdserverpb.Auth/UserChangePassword";
USER_GRANT_ROLE: AuthUserGrantRoleRequest => AuthUserGrantRoleResponse, "/etcdserverpb.Auth/UserGrantRole";
USER_REVOKE_ROLE: AuthUserRevokeRoleRequest => AuthUserRevokeRoleResponse, "/etcdserverpb.Auth/UserRevokeRole";
ROLE_ADD: AuthRoleAddRequest => AuthRoleAddResponse, "/etcdserverpb.Auth/RoleAdd";
ROLE_GET: AuthRoleGetRequest => AuthRoleGetResponse, "/etcdserverpb.Auth/RoleGet";
ROLE_LIST: AuthRoleListRequest => AuthRoleListResponse, "/etcdserverpb.Auth/RoleList";
ROLE_DELETE: AuthRoleDeleteRequest => AuthRoleDeleteResponse, "/etcdserverpb.Auth/RoleDelete";
ROLE_GRANT_PERMISSION: AuthRoleGrantPermissionRequest => AuthRoleGrantPermissionResponse, "/etcdserverpb.Auth/RoleGrantPermission";
ROLE_REVOKE_PERMISSION: AuthRoleRevokePermissionRequest => AuthRoleRevokePermissionResponse, "/etcdserverpb.Auth/RoleRevokePermission";
LOCK: LockRequest => LockResponse, "/v3lockpb.Lock/Lock";
UNLOCK: UnlockRequest => UnlockResponse, "/v3lockpb.Lock/Unlock";
CAMPAIGN: CampaignRequest => CampaignResponse, "/v3electionpb.Election/Campaign";
PROCLAIM: ProclaimRequest => ProclaimResponse, "/v3electionpb.Election/Proclaim";
LEADER: LeaderRequest => LeaderResponse, "/v3electionpb.Election/Leader";
OBSERVE: LeaderRequest => LeaderResponse, "/v3electionpb.Election/Observe";
RESIGN: ResignRequest => ResignResponse, "/v3electionpb.Election/Resign";
    HEALTH_CHECK: HealthCheckRequest => HealthCheckResponse, "/grpc.health.v1.Health/Check";
    HEALTH_WATCH: HealthCheckRequest => HealthCheckResponse, "/grpc.health.v1.Health/Watch";
}
