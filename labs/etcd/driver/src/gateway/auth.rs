//! The service `Auth`: users log in here. What they may do is decided by the store, when it executes a command.
//!
//! Passwords are hashed before they enter the log: a salt that each server drew for itself would make their stores differ.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use etcd_api::{self as api, ApiError, PermissionKind};
use etcd_store::{Answer, Auth, AuthUpdate, Permission, Query, Update};
use tonic::Status;

use super::admission::Call;
use super::convert::{is_inverted, key_range, unexpected};
use super::server::Threads;

/// The work for one hash of a password, as etcd has it: some 50 ms.
const COST: u32 = 10;

/// Anyone can make a server hash a password.
static HASHING: Threads = Threads::new(2);

pub(crate) async fn authenticate(
    call: Call,
    request: api::AuthenticateRequest,
) -> Result<api::AuthenticateResponse, Status> {
    // A password that was changed at another server no longer counts.
    call.server.presence.sync().await?;
    let store = call.server.view().store;
    if !store.auth().is_enabled() {
        return Err(ApiError::AUTH_NOT_ENABLED.into());
    }
    let hash = store
        .auth()
        .user(&request.name)
        .and_then(|user| user.password.clone())
        .ok_or(ApiError::AUTH_FAILED)?;
    let verified =
        HASHING.run(move || bcrypt::verify(request.password, &hash).unwrap_or(false).then_some(hash));
    let hash = verified.await?.ok_or(ApiError::AUTH_FAILED)?;
    let token = call.server.tokens.issue(&request.name, &hash, store.auth().revision());
    Ok(api::AuthenticateResponse { header: call.server.header(store.revision()), token })
}

/// Returns the hash of a new password, which some clients send themselves; `None` for a user without one.
async fn hashed(
    password: String,
    hash: String,
    options: Option<api::UserAddOptions>,
) -> Result<Option<String>, Status> {
    if options.is_some_and(|options| options.no_password) {
        return Ok(None);
    }
    if !hash.is_empty() {
        // etcd's clients send it in base64, which a plain hash with its `$` never is.
        let hash = STANDARD.decode(&hash).ok().and_then(|hash| String::from_utf8(hash).ok()).unwrap_or(hash);
        hash.parse::<bcrypt::HashParts>()
            .map_err(|_| Status::invalid_argument("the hashed password is not a bcrypt hash"))?;
        return Ok(Some(hash));
    }
    let hashed = HASHING.run(move || bcrypt::hash(password, COST)).await?;
    hashed
        .map(Some)
        .map_err(|error| Status::invalid_argument(format!("the password cannot be hashed: {error}")))
}

impl Call {
    /// Changes users or roles, and waits until this server knows it, so that its next decision is right.
    async fn change(&self, update: AuthUpdate) -> Result<Option<api::ResponseHeader>, Status> {
        let response = self.update(Update::Auth(update)).await?;
        if !self.is_forwarded {
            let _is_changed_anyway = self.server.presence.sync().await;
        }
        Ok(self.server.header(response.revision))
    }

    async fn names(&self, query: Query) -> Result<(Option<api::ResponseHeader>, Answer), Status> {
        let response = self.read(query).await?;
        Ok((self.server.header(response.revision), response.answer))
    }
}

fn state(auth: &Auth) -> (bool, u64) {
    (auth.is_enabled(), auth.revision())
}

pub(crate) async fn enable(call: Call, _: api::AuthEnableRequest) -> Result<api::AuthEnableResponse, Status> {
    Ok(api::AuthEnableResponse { header: call.change(AuthUpdate::Enable).await? })
}

pub(crate) async fn disable(
    call: Call,
    _: api::AuthDisableRequest,
) -> Result<api::AuthDisableResponse, Status> {
    Ok(api::AuthDisableResponse { header: call.change(AuthUpdate::Disable).await? })
}

pub(crate) async fn status(call: Call, _: api::AuthStatusRequest) -> Result<api::AuthStatusResponse, Status> {
    let store = call.server.view().store;
    let (enabled, auth_revision) = state(store.auth());
    Ok(api::AuthStatusResponse { header: call.server.header(store.revision()), enabled, auth_revision })
}

pub(crate) async fn user_add(
    call: Call,
    request: api::AuthUserAddRequest,
) -> Result<api::AuthUserAddResponse, Status> {
    let password = hashed(request.password, request.hashed_password, request.options).await?;
    let header = call.change(AuthUpdate::AddUser { name: request.name, password }).await?;
    Ok(api::AuthUserAddResponse { header })
}

pub(crate) async fn user_get(
    call: Call,
    request: api::AuthUserGetRequest,
) -> Result<api::AuthUserGetResponse, Status> {
    match call.names(Query::User { name: request.name }).await? {
        (header, Answer::User { roles }) => Ok(api::AuthUserGetResponse { header, roles }),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn user_list(
    call: Call,
    _: api::AuthUserListRequest,
) -> Result<api::AuthUserListResponse, Status> {
    match call.names(Query::Users).await? {
        (header, Answer::Names(users)) => Ok(api::AuthUserListResponse { header, users }),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn user_delete(
    call: Call,
    request: api::AuthUserDeleteRequest,
) -> Result<api::AuthUserDeleteResponse, Status> {
    Ok(api::AuthUserDeleteResponse {
        header: call.change(AuthUpdate::DeleteUser { name: request.name }).await?,
    })
}

pub(crate) async fn user_change_password(
    call: Call,
    request: api::AuthUserChangePasswordRequest,
) -> Result<api::AuthUserChangePasswordResponse, Status> {
    let no_password = call
        .server
        .peek(|view| view.store.auth().user(&request.name).is_some_and(|user| user.password.is_none()));
    let password =
        hashed(request.password, request.hashed_password, Some(api::UserAddOptions { no_password })).await?;
    let header = call.change(AuthUpdate::ChangePassword { name: request.name, password }).await?;
    Ok(api::AuthUserChangePasswordResponse { header })
}

pub(crate) async fn user_grant_role(
    call: Call,
    request: api::AuthUserGrantRoleRequest,
) -> Result<api::AuthUserGrantRoleResponse, Status> {
    let header = call.change(AuthUpdate::GrantRole { user: request.user, role: request.role }).await?;
    Ok(api::AuthUserGrantRoleResponse { header })
}

pub(crate) async fn user_revoke_role(
    call: Call,
    request: api::AuthUserRevokeRoleRequest,
) -> Result<api::AuthUserRevokeRoleResponse, Status> {
    let header = call.change(AuthUpdate::RevokeRole { user: request.name, role: request.role }).await?;
    Ok(api::AuthUserRevokeRoleResponse { header })
}

pub(crate) async fn role_add(
    call: Call,
    request: api::AuthRoleAddRequest,
) -> Result<api::AuthRoleAddResponse, Status> {
    Ok(api::AuthRoleAddResponse { header: call.change(AuthUpdate::AddRole { name: request.name }).await? })
}

pub(crate) async fn role_get(
    call: Call,
    request: api::AuthRoleGetRequest,
) -> Result<api::AuthRoleGetResponse, Status> {
    match call.names(Query::Role { name: request.role }).await? {
        (header, Answer::Role { permissions }) => {
            Ok(api::AuthRoleGetResponse { header, perm: permissions.iter().map(permission_of).collect() })
        }
        _ => Err(unexpected()),
    }
}

pub(crate) fn permission(given: api::Permission) -> Option<Permission> {
    let kind = PermissionKind::try_from(given.kind).ok()?;
    Some(Permission {
        range: key_range(given.key, given.range_end),
        read: kind != PermissionKind::Write,
        write: kind != PermissionKind::Read,
    })
}

pub(crate) fn permission_of(permission: &Permission) -> api::Permission {
    let kind = match (permission.read, permission.write) {
        (true, true) => PermissionKind::ReadWrite,
        (_, true) => PermissionKind::Write,
        (_, false) => PermissionKind::Read,
    };
    let range = &permission.range;
    api::Permission { kind: kind.into(), key: range.key.to_vec(), range_end: range.end.to_vec() }
}

pub(crate) async fn role_list(
    call: Call,
    _: api::AuthRoleListRequest,
) -> Result<api::AuthRoleListResponse, Status> {
    match call.names(Query::Roles).await? {
        (header, Answer::Names(roles)) => Ok(api::AuthRoleListResponse { header, roles }),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn role_delete(
    call: Call,
    request: api::AuthRoleDeleteRequest,
) -> Result<api::AuthRoleDeleteResponse, Status> {
    Ok(api::AuthRoleDeleteResponse {
        header: call.change(AuthUpdate::DeleteRole { name: request.role }).await?,
    })
}

pub(crate) async fn role_grant_permission(
    call: Call,
    request: api::AuthRoleGrantPermissionRequest,
) -> Result<api::AuthRoleGrantPermissionResponse, Status> {
    let permission = request.perm.and_then(permission).ok_or(ApiError::PERMISSION_NOT_GIVEN)?;
    if is_inverted(&permission.range) {
        return Err(ApiError::INVALID_AUTH_MGMT.into());
    }
    let header = call.change(AuthUpdate::GrantPermission { role: request.name, permission }).await?;
    Ok(api::AuthRoleGrantPermissionResponse { header })
}

pub(crate) async fn role_revoke_permission(
    call: Call,
    request: api::AuthRoleRevokePermissionRequest,
) -> Result<api::AuthRoleRevokePermissionResponse, Status> {
    let range = key_range(request.key, request.range_end);
    let header = call.change(AuthUpdate::RevokePermission { role: request.role, range }).await?;
    Ok(api::AuthRoleRevokePermissionResponse { header })
}
