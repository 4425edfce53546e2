//! A Redis Cluster.
//!
//! Each connection begins with one node that reports the slots. It is one of the nodes in the URLs, or one that an
//! earlier report has named, so the Cluster is still found when all nodes of the URLs are gone.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use futures_util::future::join_all;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use parking_lot::Mutex;
use recadero_core::store::{Result, StoreError};
use redis::cluster::{ClusterClient, NodeAddress};
use redis::cluster_routing::Slot;
use redis::{ConnectionInfo, Pipeline, Value};
use tokio_util::sync::CancellationToken;

use super::access::Logins;
use super::address::{PROTOCOL, tcp_settings};
use super::certificate_name::Aliases;
use super::client::{CONNECT_TIMEOUT, Connection, Primary, RESPONSE_TIMEOUT};
use super::error::{connection_error, store_error};
use super::server::Server;
use super::silent_primaries::SilentPrimaries;
use super::slots::{Node, SlotMap};

/// Maximum number of nodes in a message.
const DISPLAYED_NODES_MAX: usize = 3;
/// Maximum number of nodes that are asked for the slots at the same time.
const CONCURRENT_NODES_MAX: usize = 3;

pub struct Cluster {
    /// The nodes in the URLs. There is at least one.
    configured: Vec<Server>,
    /// The addresses of the first nodes, for messages.
    address: Arc<str>,
    discovered: Mutex<Discovered>,
    silent: Arc<SilentPrimaries>,
}

/// What the nodes have reported last.
#[derive(Default)]
struct Discovered {
    nodes: Vec<Node>,
    primaries: BTreeSet<Node>,
    /// Cancelled when `primaries` changes.
    replaced: CancellationToken,
}

impl Cluster {
    pub fn new(infos: Vec<ConnectionInfo>) -> Result<Self> {
        // The library refuses URLs that do not fit together, and an empty list.
        ClusterClient::new(infos.clone()).map_err(|error| StoreError::Refused(error.to_string()))?;
        let configured: Vec<_> = infos.into_iter().map(Server::new).collect();
        let address = format_addresses(&configured).into();
        Ok(Self { configured, address, discovered: Mutex::default(), silent: Arc::default() })
    }

    /// The user name in the first URL.
    pub fn username(&self) -> Option<&str> {
        self.configured[0].username()
    }

    /// Opens connections to the nodes.
    pub async fn connect(&self, access: &Logins) -> Result<Connection> {
        let (seed, slots) = self.find_node(access).await?;
        let replaced = self.note(&slots);
        let login = access.current();
        let mut builder = ClusterClient::builder([seed.info_for(&login)])
            .use_protocol(PROTOCOL)
            .retries(0)
            .connection_timeout(CONNECT_TIMEOUT)
            .response_timeout(RESPONSE_TIMEOUT)
            .tcp_settings(tcp_settings());
        if let Some(certificates) = login.access.tls_certificates() {
            builder = builder.certs(certificates);
        }
        if self.needs_url_name(&slots, access).await {
            let aliases = Aliases::new(slots.nodes().into_iter().cloned().chain(seed.node()), &self.url_host());
            let address = |(host, port): &Node| NodeAddress::new(host.as_str(), *port);
            let map: HashMap<_, _> = aliases.iter().map(|(node, alias)| (address(node), address(alias))).collect();
            builder = builder.node_address_map(map).async_dns_resolver(aliases);
        }
        let client = builder.build().map_err(|error| StoreError::Refused(error.to_string()))?;
        let opened = client.get_async_connection().await;
        let mut connection = opened.map_err(|error| connection_error(&self.address, &error))?;
        // This names the present connections. Those that the client opens later have no name.
        if let Some(command) = login.access.set_name_command() {
            let _ = command.query_async::<Value>(&mut connection).await;
        }
        Ok(Connection::to_cluster(connection, Arc::new(slots), self.silent.clone(), self.address.clone())
            .until(replaced))
    }

    /// The first node that reports the slots, and its report. The error is that of the first URL.
    pub async fn find_node(&self, access: &Logins) -> Result<(Server, SlotMap)> {
        let mut servers = self.configured.clone();
        for node in &self.discovered.lock().nodes {
            if self.configured.iter().all(|server| server.node().as_ref() != Some(node)) {
                servers.push(self.server(node));
            }
        }
        // Without the boxes and the list, the compiler cannot prove that the future is `Send`.
        let ask = |(position, server)| async move { (position, read_slots(&server, access).await, server) }.boxed();
        let requests: Vec<_> = servers.into_iter().enumerate().map(ask).collect();
        let mut results = stream::iter(requests).buffer_unordered(CONCURRENT_NODES_MAX);
        let mut first_error = StoreError::Unavailable("the URL contains no node".to_owned());
        while let Some((position, result, server)) = results.next().await {
            match result {
                Ok(slots) => return Ok((server, slots)),
                Err(error) if position == 0 => first_error = error,
                Err(_) => {}
            }
        }
        Err(first_error)
    }

    /// Reads the slots again, so that new nodes become known and connections to previous primaries are replaced.
    pub async fn refresh(&self, connection: &mut Connection, access: &Logins) -> Result<()> {
        let answers = |primary: &Primary| primary.place.as_ref().is_none_or(|(node, _)| !self.silent.contains(node));
        let Some(primary) = connection.primaries().into_iter().find(answers) else {
            // Replicas may have replaced all of them.
            self.note(&self.find_node(access).await?.1);
            return Ok(());
        };
        let mut commands = Pipeline::new();
        commands.add_command(SlotMap::command());
        for reply in connection.send_all_to(&primary, commands).await.map_err(store_error)? {
            let host = primary.place.as_ref().map_or("", |((host, _), _)| host);
            self.note(&SlotMap::parse(reply.map_err(store_error)?, host)?);
        }
        Ok(())
    }

    /// Finds out which primaries are silent.
    pub async fn ping_primaries(&self, access: &Logins) {
        let primaries = self.discovered.lock().primaries.iter().map(|node| (node.clone(), self.server(node))).collect();
        self.silent.ping_all(primaries, access).await;
    }

    /// Asks all primaries which of them stores a slot. Succeeds if most of them name `node`, and none another one.
    pub async fn confirm_primary(&self, node: &Node, slot: Slot, access: &Logins) -> std::result::Result<(), String> {
        let primaries: Vec<Server> = self.discovered.lock().primaries.iter().map(|node| self.server(node)).collect();
        let reports = join_all(primaries.iter().map(|server| read_slots(server, access))).await;
        let named: Vec<&Node> = reports.iter().flatten().filter_map(|slots| slots.primary_of(slot)).collect();
        if let Some((host, port)) = named.iter().find(|other| **other != node) {
            return Err(format!("a primary of the Cluster reports that {host}:{port} has taken over"));
        }
        match 2 * named.len() > primaries.len() {
            true => Ok(()),
            false => Err(format!("only {} of {} primaries of the Cluster reply", named.len(), primaries.len())),
        }
    }

    /// Remembers the nodes. Returns what is cancelled when the primaries change.
    fn note(&self, slots: &SlotMap) -> CancellationToken {
        let primaries: BTreeSet<Node> = slots.primaries().map(|(node, _)| node.clone()).collect();
        let mut discovered = self.discovered.lock();
        discovered.nodes = slots.nodes().into_iter().cloned().collect();
        if discovered.primaries != primaries {
            std::mem::take(&mut discovered.replaced).cancel();
            discovered.primaries = primaries;
        }
        discovered.replaced.clone()
    }

    /// Whether the nodes have to be verified against the URL's host name. The first primary that replies decides.
    /// Each connection asks, because certificates are replaced while the nodes run.
    async fn needs_url_name(&self, slots: &SlotMap, access: &Logins) -> bool {
        let mut nodes: Vec<&Node> = slots.primaries().map(|(node, _)| node).collect();
        // A silent primary would cost a timeout, so it comes last.
        nodes.sort_by_cached_key(|node| self.silent.contains(node));
        let primaries: Vec<Server> = nodes.into_iter().map(|node| self.server(node)).collect();
        for server in primaries.into_iter().filter(Server::accepts_url_name) {
            if let Ok(has_other_name) = server.has_other_name(access).await {
                return has_other_name;
            }
        }
        false
    }

    fn server(&self, node: &Node) -> Server {
        self.configured[0].sibling(node).announced_by(&self.url_host())
    }

    fn url_host(&self) -> String {
        self.configured[0].node().unwrap_or_default().0
    }
}

async fn read_slots(server: &Server, access: &Logins) -> Result<SlotMap> {
    let reply = server.connect(access).await?.send(&SlotMap::command()).await.map_err(|error| server.error(&error))?;
    SlotMap::parse(reply, &server.node().unwrap_or_default().0).map_err(|error| error.with_address(server.address()))
}

fn format_addresses(nodes: &[Server]) -> String {
    let addresses: Vec<_> = nodes.iter().take(DISPLAYED_NODES_MAX).map(Server::address).collect();
    let more = if nodes.len() > DISPLAYED_NODES_MAX { ", …" } else { "" };
    format!("{}{more}", addresses.join(", "))
}
