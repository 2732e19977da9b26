//! Encrypted connections: `etcdctl` with certificates that the test makes.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;

use crate::{Group, PROGRAM, until};

/// Makes `NAME.pem` and `NAME.key` for an authority, a server and a client.
fn certificates(folder: &Path) {
    let save = |name: &str, certificate: &rcgen::Certificate, key: &KeyPair| {
        fs::write(folder.join(name).with_extension("pem"), certificate.pem()).unwrap();
        fs::write(folder.join(name).with_extension("key"), key.serialize_pem()).unwrap();
    };
    let key = KeyPair::generate().unwrap();
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    save("authority", &authority.self_signed(&key).unwrap(), &key);
    let issuer = Issuer::new(authority, key);
    for name in ["server", "client"] {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, if name == "client" { "root" } else { name });
        save(name, &params.signed_by(&key, &issuer).unwrap(), &key);
    }
}

/// Runs a command in the folder of the certificates.
fn shell(folder: &Path, command: &str) -> Output {
    let mut shell = Command::new("timeout");
    shell.args(["20", "sh", "-c", command]).current_dir(folder).env("ETCDCTL_API", "3").output().unwrap()
}

#[test]
fn etcdctl_uses_encrypted_connections() {
    if Command::new("etcdctl").arg("version").output().is_err() {
        etcd_bench::skip_test("there is no `etcdctl`; Debian has it in its package `etcd-client`");
        return;
    }
    let folder = TempDir::new().unwrap();
    certificates(folder.path());
    let file = |option: &str, name: &str| format!("--{option}={}", folder.path().join(name).display());
    let (certificate, key) = (file("cert-file", "server.pem"), file("key-file", "server.key"));
    let authority = file("trusted-ca-file", "authority.pem");
    let port = etcd_bench::free_ports(3).start;
    for (options, needs_client) in
        [(vec![&*certificate, &key], false), (vec![&certificate, &key, &authority], true)]
    {
        let group = Group::new(port, &options);
        // As the output of `lab up` has it.
        let put = group.started.lines().find_map(|line| line.strip_prefix("etcd: ")).unwrap();
        let put = put.replace("FILE", "authority.pem");
        let patience = if needs_client { 1 } else { 10 };
        let anonymous = shell(folder.path(), &format!("{put} --command-timeout={patience}s"));
        assert_eq!(anonymous.status.success(), !needs_client, "{put}: {anonymous:?}");
        let known = shell(folder.path(), &format!("{put} --cert=client.pem --key=client.key"));
        assert_eq!(String::from_utf8_lossy(&known.stdout), "OK\n", "{put}: {known:?}");
        if needs_client {
            let run = |name: &str, command: &str| {
                shell(
                    folder.path(),
                    &put.replace("put a b", &format!("--cert={name}.pem --key={name}.key {command}")),
                )
            };
            for command in
                ["user add root --no-password", "user grant-role root root", "auth enable", "put a c"]
            {
                let output = run("client", command);
                assert!(output.status.success(), "{command}: {output:?}");
            }
            assert!(String::from_utf8_lossy(&run("server", "get a").stderr).contains("permission denied"));
            assert!(!run("authority", "get a --command-timeout=2s").status.success());
            assert!(
                (1..=3).any(|server| group.log(server).contains("a CA's own certificate")),
                "{}",
                group.log(1)
            );
            // The servers and the client get certificates of a new authority.
            certificates(folder.path());
            let renewed = run("client", "get a");
            assert!(renewed.status.success(), "{renewed:?}");
        }
        let plain = shell(
            folder.path(),
            &format!("etcdctl --endpoints=http://127.0.0.1:{port} --command-timeout=1s get a"),
        );
        assert!(!plain.status.success(), "{plain:?}");
    }
}

/// Two folders stand for two machines, which share nothing but their authority.
#[tokio::test]
async fn peers_and_administrators_need_a_certificate() {
    let [trusted, foreign] = [(); 2].map(|()| TempDir::new().unwrap());
    certificates(trusted.path());
    certificates(foreign.path());
    let port = etcd_bench::free_ports(4).start;
    let machines = [1, 2].map(|number| {
        let machine = Group::empty(port);
        let hosts = format!("server1={},server2={}", machine.host(3), machine.host(4));
        let mut serve = Command::new(PROGRAM);
        serve.args(
            format!("serve --servers 2 --client-port {port} --node server{number} --hosts {hosts}")
                .split(' '),
        );
        serve.args([
            "--peer-cert-file=server.pem",
            "--peer-key-file=server.key",
            "--peer-trusted-ca-file=authority.pem",
        ]);
        let process = serve
            .arg("--dir")
            .arg(machine.folder.path())
            .current_dir(&trusted)
            .env("LAB_LOG", "off")
            .stdout(Stdio::null())
            .spawn();
        (machine, process.unwrap())
    });
    let first = &machines[0].0;
    until("both run", async || first.output(&["status"]).status.success()).await;
    crate::put(&first.client(2), "k", vec![7; 1 << 20]).await.unwrap();

    let (stranger, mut plan) = (Group::empty(0), first.cluster().plan().clone());
    let (certificate, key) = (foreign.path().join("server.pem"), foreign.path().join("server.key"));
    for files in [
        None,
        Some(deploy::PeerCertificates { certificate, key, authority: trusted.path().join("authority.pem") }),
    ] {
        plan.peer_certificates = files;
        plan.save(stranger.folder.path()).unwrap();
        stranger.fails(&["status"], "server1  it does not answer");
    }
    first.run(&["down"]);
    for (_, mut process) in machines {
        until("it has stopped", async || process.try_wait().unwrap().is_some()).await;
    }
}
