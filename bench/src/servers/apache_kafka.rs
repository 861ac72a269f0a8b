//! Starts Apache Kafka with broker and controller in one process, and with its own start script, heap and defaults.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

const CLUSTER: &str = "benchbenchbenchbenchbA";

/// Writes the configuration of the Kafka node `id` with `listeners` for clients, and formats its data directory below
/// `home`. `dist` is the directory of the unpacked Kafka. `controllers` are the addresses of the cluster's controllers,
/// one on each node, beginning with the node that has the id 1.
pub fn format(
    dist: &Path,
    home: &Path,
    listeners: &str,
    id: usize,
    controllers: &[String],
    settings: &[&str],
) -> Result<()> {
    let properties = home.join("server.properties");
    let data = home.join("data");
    let controller = &controllers[id - 1];
    let voters: Vec<String> = (1..).zip(controllers).map(|(id, address)| format!("{id}@{address}")).collect();
    // A single node needs these settings. Kafka's own `config/server.properties` has them too.
    let text = format!(
        "process.roles=broker,controller\nnode.id={id}\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters={}\nlisteners={listeners},CONTROLLER://{controller}\n\
         advertised.listeners={listeners}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\nlog.dirs={}\noffsets.topic.replication.factor=1\n\
         transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
         share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n{}\n",
        voters.join(","),
        data.display(),
        settings.join("\n")
    );
    fs::write(&properties, text)?;
    let mut storage = Command::new(dist.join("bin/kafka-storage.sh"));
    storage.args(["format", "-t", CLUSTER, "-c"]).arg(&properties).env("LOG_DIR", home);
    let output = storage.output().with_context(|| format!("{} is no unpacked Apache Kafka", dist.display()))?;
    let text = || format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "Kafka cannot format {}: {}", data.display(), text());
    Ok(())
}

/// The defaults of Apache's start scripts. They are set here, because a distribution may have other scripts.
const JVM_OPTIONS: [(&str, &str); 2] = [
    ("KAFKA_HEAP_OPTS", "-Xmx1G -Xms1G"),
    (
        "KAFKA_JVM_PERFORMANCE_OPTS",
        "-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 \
         -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -Djava.awt.headless=true",
    ),
];

/// Returns the command that runs Kafka's start script in `dist`, with the configuration in `home`. The script replaces
/// itself by the broker's process.
pub fn command(dist: &Path, home: &Path) -> Command {
    let mut command = Command::new(dist.join("bin/kafka-server-start.sh"));
    command.arg(home.join("server.properties")).env("LOG_DIR", home.join("logs"));
    command.envs(JVM_OPTIONS.into_iter().filter(|(variable, _)| std::env::var_os(variable).is_none()));
    command
}
