//! Runs the recipe of `tests/foreign/recipes`, and checks that `docs/guides/testing-applications.md` shows it and the
//! examples of `tests/packages/applications` as they are.

use std::fs;
use std::process::Command;

use harness::tools::run;

use super::Workplace;
use crate::foreign_clients::clients::require_fresh;
use crate::foreign_clients::session::{installed, source};

#[test(needs_tools)]
fn the_recipe_for_go_passes() {
    require_fresh("recipes/go", &["go.sum", "orders_test.go"]);
    let place = Workplace::with_seed("");
    let mut test = Command::new(installed("recipes/go/serve"));
    let ended = run(place.prepare(&mut test).arg("-test.v").current_dir(source("recipes").join("go")), b"");
    let said = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
    assert!(ended.status.success() && said.contains("--- PASS"), "{said}");
    assert_eq!(place.clusters(), 0);
}

#[test]
fn the_page_shows_the_examples_as_they_are() {
    let page = include_str!("../../../../docs/guides/testing-applications.md");
    let recipes = source("recipes");
    let applications = recipes.join("../../packages/applications");
    for file in [
        recipes.join("seed.json"),
        recipes.join("go/orders_test.go"),
        applications.join("python/test_orders.py"),
        applications.join("node/orders.test.mjs"),
        applications.join("java/junit/src/test/java/shop/OrdersTest.java"),
        applications.join("java/spring/src/test/java/shop/ShopTest.java"),
    ] {
        assert!(page.contains(&fs::read_to_string(&file).unwrap()), "{}", file.display());
    }
}
