//! Finds the versions and the sizes of a run.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use super::lengths::Lengths;
use super::runner::Plan;
use crate::load::java_clients;
use crate::results::Results;
use crate::results::run_conditions::congestion_control;

/// Adds the facts that the page names. Fails if Ottla, Kafka or librdkafka is missing, before any time is spent.
pub fn add(plan: &Plan<'_>, results: &mut Results) -> Result<()> {
    let is_quick = plan.lengths == Lengths::QUICK;
    let script = "import confluent_kafka; print(confluent_kafka.libversion()[0])";
    let librdkafka = output(plan.python, &["-c", script]).context("tests/foreign/setup.sh installs librdkafka")?;
    let with_kafka = if plan.kafka.is_some() { " --with-kafka DIST" } else { "" };
    let other_build = build_of(&plan.setup.ottla).filter(|build| *build != "release");
    let mut binary = other_build.map(|build| format!(" --ottla target/{build}/ottla")).unwrap_or_default();
    if let Some(second) = &plan.second_build {
        let build = build_of(&second.ottla);
        binary += &build.map_or(" --second-build FILE".to_owned(), |it| format!(" --second-build target/{it}/ottla"));
        results.facts.insert("second ottla".to_owned(), ottla_version(&second.ottla)?);
        results.facts.insert("second build".to_owned(), build.unwrap_or("second build").to_owned());
    }
    let facts = [
        ("build", build_of(&plan.setup.ottla).unwrap_or("unknown build").to_owned()),
        ("ottla", ottla_version(&plan.setup.ottla)?),
        ("kafka", plan.kafka.map_or(Ok("not measured".to_owned()), kafka_version)?),
        ("librdkafka", format!("{librdkafka}, through Python")),
        ("command", format!("ottla-bench headline{binary}{with_kafka}{}", if is_quick { " --quick" } else { "" })),
    ];
    results.facts.extend(facts.into_iter().chain(plan.lengths.facts()).map(|(name, value)| (name.to_owned(), value)));
    if is_quick {
        results.warnings.push("A quick run: the cases are too short and Kafka is not warm. Don't quote it.".to_owned());
    }
    if plan.kafka.is_some() && congestion_control() == "bbr" {
        results.warnings.push("The system's BBR paced the responses of Kafka, but not those of the others.".to_owned());
    }
    Ok(())
}

/// Returns the version of the binary, with the kind of its build if that is known.
fn ottla_version(binary: &Path) -> Result<String> {
    let version = output(binary, &["--version"])?;
    let version = version.trim_start_matches("ottla ");
    Ok(build_of(binary).map_or_else(|| version.to_owned(), |build| format!("{version}, {build} build")))
}

/// Returns the kind of build that made `binary`, if it still lies in the directory of that build.
fn build_of(binary: &Path) -> Option<&str> {
    let directory = binary.parent()?.file_name()?.to_str()?;
    ["debug", "release", "dist", "profile-guided"].contains(&directory).then_some(directory)
}

fn kafka_version(dist: &Path) -> Result<String> {
    let missing = || format!("{} is no unpacked Apache Kafka", dist.display());
    let version = |name: &str| Some(name.strip_prefix("kafka-clients-")?.strip_suffix(".jar")?.to_owned());
    let mut files = fs::read_dir(dist.join("libs")).with_context(missing)?;
    let kafka = files.find_map(|file| version(file.ok()?.file_name().to_str()?)).with_context(missing)?;
    fs::metadata(dist.join("bin/kafka-storage.sh")).with_context(missing)?;
    let java = output(java_clients::launcher(), &["--version"])?;
    Ok(format!("{kafka} on {}", java.split_whitespace().take(2).collect::<Vec<_>>().join(" ")))
}

fn output(program: impl AsRef<OsStr>, arguments: &[&str]) -> Result<String> {
    let name = program.as_ref().display();
    let output = Command::new(&program).args(arguments).output().with_context(|| format!("cannot run {name}"))?;
    ensure!(output.status.success(), "{name} failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
