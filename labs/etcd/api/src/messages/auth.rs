//! The messages of the service `Auth`: users, roles and their permissions.

use prost::{Enumeration, Message};

use super::kv::ResponseHeader;

messages! {
    /// The request of `Auth/AuthEnable`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct AuthEnableRequest {}

    /// The response of `Auth/AuthEnable`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthEnableResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/AuthDisable`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct AuthDisableRequest {}

    /// The response of `Auth/AuthDisable`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthDisableResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/AuthStatus`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct AuthStatusRequest {}

    /// The response of `Auth/AuthStatus`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthStatusResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(bool, tag = "2")]
        pub enabled: bool,
        #[prost(uint64, tag = "3")]
        pub auth_revision: u64 = "authRevision",
    }

    /// The request of `Auth/Authenticate`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthenticateRequest {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(string, tag = "2")]
        pub password: String,
    }

    /// The response of `Auth/Authenticate`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthenticateResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, tag = "2")]
        pub token: String,
    }

    /// The request of `Auth/UserAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserAddRequest {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(string, tag = "2")]
        pub password: String,
        #[prost(message, optional, tag = "3")]
        pub options: Option<UserAddOptions>,
        #[prost(string, tag = "4")]
        pub hashed_password: String = "hashedPassword",
    }

    /// Options of a new user.
    #[derive(Clone, PartialEq, Message)]
    pub struct UserAddOptions {
        #[prost(bool, tag = "1")]
        pub no_password: bool,
    }

    /// The response of `Auth/UserAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserAddResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/UserGet`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserGetRequest {
        #[prost(string, tag = "1")]
        pub name: String,
    }

    /// The response of `Auth/UserGet`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserGetResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, repeated, tag = "2")]
        pub roles: Vec<String>,
    }

    /// The request of `Auth/UserList`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct AuthUserListRequest {}

    /// The response of `Auth/UserList`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserListResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, repeated, tag = "2")]
        pub users: Vec<String>,
    }

    /// The request of `Auth/UserDelete`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserDeleteRequest {
        #[prost(string, tag = "1")]
        pub name: String,
    }

    /// The response of `Auth/UserDelete`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserDeleteResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/UserChangePassword`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserChangePasswordRequest {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(string, tag = "2")]
        pub password: String,
        #[prost(string, tag = "3")]
        pub hashed_password: String = "hashedPassword",
    }

    /// The response of `Auth/UserChangePassword`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserChangePasswordResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/UserGrantRole`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserGrantRoleRequest {
        #[prost(string, tag = "1")]
        pub user: String,
        #[prost(string, tag = "2")]
        pub role: String,
    }

    /// The response of `Auth/UserGrantRole`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserGrantRoleResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/UserRevokeRole`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserRevokeRoleRequest {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(string, tag = "2")]
        pub role: String,
    }

    /// The response of `Auth/UserRevokeRole`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthUserRevokeRoleResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/RoleAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleAddRequest {
        #[prost(string, tag = "1")]
        pub name: String,
    }

    /// The response of `Auth/RoleAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleAddResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/RoleGet`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleGetRequest {
        #[prost(string, tag = "1")]
        pub role: String,
    }

    /// The response of `Auth/RoleGet`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleGetResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub perm: Vec<Permission>,
    }

    /// The access to a key or a range of keys.
    #[derive(Clone, PartialEq, Message)]
    pub struct Permission {
        #[prost(enumeration = "PermissionKind", tag = "1")]
        pub kind: i32 as PermissionKind = "permType",
        #[prost(bytes = "vec", tag = "2")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "3")]
        pub range_end: Vec<u8>,
    }

    /// The access that a permission gives.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum PermissionKind {
        Read = 0,
        Write = 1,
        ReadWrite = 2,
    }

    /// The request of `Auth/RoleList`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct AuthRoleListRequest {}

    /// The response of `Auth/RoleList`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleListResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, repeated, tag = "2")]
        pub roles: Vec<String>,
    }

    /// The request of `Auth/RoleDelete`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleDeleteRequest {
        #[prost(string, tag = "1")]
        pub role: String,
    }

    /// The response of `Auth/RoleDelete`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleDeleteResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/RoleGrantPermission`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleGrantPermissionRequest {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(message, optional, tag = "2")]
        pub perm: Option<Permission>,
    }

    /// The response of `Auth/RoleGrantPermission`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleGrantPermissionResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Auth/RoleRevokePermission`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleRevokePermissionRequest {
        #[prost(string, tag = "1")]
        pub role: String,
        #[prost(bytes = "vec", tag = "2")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "3")]
        pub range_end: Vec<u8>,
    }

    /// The response of `Auth/RoleRevokePermission`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AuthRoleRevokePermissionResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }
}
