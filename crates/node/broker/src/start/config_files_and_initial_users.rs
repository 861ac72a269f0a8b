//! Reads the files that the settings of a starting node name, and hashes the passwords of its first users.

use std::path::Path;

use config::{Config, ConfigFileReader};
use host::{Disk, Rng};
use sasl::{ITERATIONS_DEFAULT, Mechanism, Password, SALT_RANDOM_LEN, ScramCredential};
use security::authentication::ScramUser;

/// Returns the files on `disk`, for the settings that name some.
pub fn files(disk: &Disk) -> ConfigFileReader {
    ConfigFileReader::on_disk(disk.clone(), Path::to_path_buf)
}

/// Returns the users of SCRAM that the variables of a container give to a new cluster.
pub fn users_of_variables(config: &Config, rng: &Rng) -> Vec<ScramUser> {
    let hashed = |user: &config::InitialScramUser| {
        let Mechanism::Scram(hash) = Mechanism::parse(&user.mechanism)? else { return None };
        let mut random = [0; SALT_RANDOM_LEN];
        rng.fill(&mut random);
        let credential = ScramCredential::new(hash, &Password::new(&*user.password), ITERATIONS_DEFAULT, random);
        Some(ScramUser { name: user.name.clone(), hash, credential })
    };
    config.first_users.iter().filter_map(hashed).collect()
}
