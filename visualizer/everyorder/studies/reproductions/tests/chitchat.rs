//! The finding in `chitchat` 0.10.0, on plain tokio and the library's own in-memory transport. The test passes while the finding exists.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use async_trait::async_trait;
use chitchat::transport::{ChannelTransport, Socket, Transport};
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, spawn_chitchat};
use tokio::time::{Instant, sleep};

fn address(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// A transport that holds the first datagram back for some time.
struct Delaying(ChannelTransport, Duration);

struct Delayed {
    socket: Box<dyn Socket>,
    is_first: bool,
    held: Option<(SocketAddr, ChitchatMessage)>,
    due: Instant,
}

#[async_trait]
impl Transport for Delaying {
    async fn open(&self, address: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let socket = self.0.open(address).await?;
        Ok(Box::new(Delayed { socket, is_first: true, held: None, due: Instant::now() + self.1 }))
    }
}

#[async_trait]
impl Socket for Delayed {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        if std::mem::take(&mut self.is_first) {
            self.held = Some((to, message));
            return Ok(());
        }
        if let Some((to, old)) = self.held.take_if(|_| Instant::now() >= self.due) {
            self.socket.send(to, old).await?;
        }
        self.socket.send(to, message).await
    }

    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        self.socket.recv().await
    }
}

async fn start(port: u16, transport: &dyn Transport) -> ChitchatHandle {
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(port.to_string(), 0, address(port)),
        cluster_id: "reproduction".to_owned(),
        listen_addr: address(port),
        seed_nodes: vec![address(1).to_string()],
        gossip_interval: Duration::from_secs(1),
        marked_for_deletion_grace_period: Duration::from_secs(60),
        failure_detector_config: Default::default(),
        catchup_callback: None,
        extra_liveness_predicate: None,
    };
    spawn_chitchat(config, Vec::new(), transport).await.unwrap()
}

/// A member joins five seconds before the owner of a tombstone collects it. Returns how that member ends.
async fn join_with_a_first_datagram_delayed_by(delay: Duration) -> anyhow::Result<()> {
    let network = ChannelTransport::with_mtu(65_507);
    let owner = start(1, &network).await;
    let write = owner.with_chitchat(|chitchat| {
        let state = chitchat.self_node_state();
        state.set("kept", 1);
        state.set("deleted", 2);
        state.delete("deleted");
    });
    write.await;
    sleep(Duration::from_secs(55)).await;
    let joiner = start(2, &Delaying(network, delay)).await;
    sleep(Duration::from_secs(20)).await;
    joiner.shutdown().await
}

#[tokio::test(start_paused = true)]
async fn the_answer_to_an_old_digest_panics_a_member_that_has_caught_up() {
    join_with_a_first_datagram_delayed_by(Duration::from_secs(2)).await.unwrap();
    let error = join_with_a_first_datagram_delayed_by(Duration::from_secs(8)).await.unwrap_err();
    assert!(error.to_string().contains("monotonic_property_after >= monotonic_property_before"), "{error}");
}
