//! Chromium at the console, driven by `tests/foreign/browser/driver.js`.
//!
//! Each call fails the test if the page has caused a script error, has broken its content security policy, or has sent
//! a request to another origin. Each kind of page is checked once with axe-core, and must fit into 400 pixels.

use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use harness::{exits_in_time, lines_of, repository_path};
use serde_json::{Value, json};

use crate::site::{Site, password_of};

/// The longest wait for the driver. Its own deadlines are shorter, and give a better message.
const DRIVER_DEADLINE: Duration = Duration::from_secs(300);

/// A browser with one window of 1280 by 800 pixels, whose time zone is 5.5 hours ahead of UTC.
pub struct Browser {
    driver: Child,
    responses: Receiver<String>,
}

impl Browser {
    /// Starts a browser for the first node of `site`, and logs in as `admin` if the site has logins.
    pub fn at(site: &Site) -> Browser {
        let mut browser = Browser::new(&site.url());
        if site.has_logins() {
            browser.log_in("admin", &password_of("admin"));
        }
        browser
    }

    /// Starts a browser for the console at `url`. Ends the test as not run if Chromium or the driver is missing.
    pub fn new(url: &str) -> Browser {
        Browser::visiting(&[url])
    }

    /// Starts a browser for the console at the first of `urls`, which may also go to the others.
    pub fn visiting(urls: &[&str]) -> Browser {
        let root = repository_path("");
        let installed = root.join("target/foreign/browser");
        let node = installed.join("bin/node");
        let chromium = std::env::var_os("OTTLA_CHROMIUM").unwrap_or_else(|| "chromium-headless-shell".into());
        testkit::require(Command::new(&node).arg("-v"));
        testkit::require(Command::new(chromium).arg("--version"));
        let mut command = Command::new(node);
        command.arg(root.join("tests/foreign/browser/driver.js")).args(urls).env("OTTLA_NODE_MODULES", installed);
        let mut driver = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let responses = lines_of(driver.stdout.take().unwrap());
        Browser { driver, responses }
    }

    /// Opens the login page and sends its form.
    #[track_caller]
    pub fn log_in(&mut self, user: &str, password: &str) {
        self.open("/ui/login");
        self.fill("User", user);
        self.fill("Password", password);
        self.click("Log in");
    }

    /// Loads the page at `path`, such as `/ui/topics`.
    #[track_caller]
    pub fn open(&mut self, path: &str) {
        self.run(json!({"op": "open", "path": path}));
    }

    /// Clicks the first link, button or summary with exactly this name, and waits for a page that the click loads.
    #[track_caller]
    pub fn click(&mut self, name: &str) {
        self.run(json!({"op": "click", "name": name}));
    }

    /// Sets the field with this label. A list takes the value of a choice, and a check box `true` or `false`.
    #[track_caller]
    pub fn fill(&mut self, label: &str, value: &str) {
        self.run(json!({"op": "fill", "label": label, "value": value}));
    }

    /// Waits for the preview of an action, applies it with the button `title`, and returns the command that the preview
    /// showed. The action must succeed.
    #[track_caller]
    pub fn apply(&mut self, title: &str) -> String {
        self.text_of(json!({"op": "apply", "title": title}))
    }

    /// Returns the visible text of the page without the navigation.
    #[track_caller]
    pub fn text(&mut self) -> String {
        self.text_of(json!({"op": "text"}))
    }

    /// Waits until the page shows `text`. Any run of white space matches any other. The page is not loaded again.
    #[track_caller]
    pub fn sees(&mut self, text: &str) {
        self.run(json!({"op": "sees", "text": text}));
    }

    /// Returns the path and the query of the page.
    #[track_caller]
    pub fn path(&mut self) -> String {
        self.text_of(json!({"op": "path"}))
    }

    /// Returns the number of elements that match a CSS selector.
    #[track_caller]
    pub fn count(&mut self, selector: &str) -> usize {
        serde_json::from_value(self.run(json!({"op": "count", "selector": selector}))).unwrap()
    }

    /// Returns the text of each element that matches a CSS selector, with single spaces.
    #[track_caller]
    pub fn texts(&mut self, selector: &str) -> Vec<String> {
        serde_json::from_value(self.run(json!({"op": "texts", "selector": selector}))).unwrap()
    }

    /// Presses a key, such as `Tab`, `Enter` or `/`.
    #[track_caller]
    pub fn press(&mut self, key: &str) {
        self.run(json!({"op": "press", "key": key}));
    }

    /// Clicks the link or button with this name, and returns the file that the browser then downloads.
    #[track_caller]
    pub fn download(&mut self, name: &str) -> Vec<u8> {
        serde_json::from_value(self.run(json!({"op": "download", "name": name}))).unwrap()
    }

    /// Checks the page as it is now, in both themes. A screenshot gets the `name`.
    #[track_caller]
    pub fn look(&mut self, name: &str) {
        self.run(json!({"op": "look", "name": name}));
    }

    /// Runs JavaScript in the page, and returns the value of its last expression.
    #[track_caller]
    pub fn evaluate(&mut self, script: &str) -> Value {
        self.run(json!({"op": "evaluate", "script": script}))
    }

    /// Waits until a JavaScript expression is true in the page.
    #[track_caller]
    pub fn wait_until(&mut self, expression: &str) {
        self.run(json!({"op": "holds", "script": expression}));
    }

    /// Cuts or restores the browser's connection to the console.
    #[track_caller]
    pub fn set_offline(&mut self, is_offline: bool) {
        self.run(json!({"op": "offline", "is_offline": is_offline}));
    }

    #[track_caller]
    fn text_of(&mut self, job: Value) -> String {
        serde_json::from_value(self.run(job)).unwrap()
    }

    #[track_caller]
    fn run(&mut self, job: Value) -> Value {
        writeln!(self.driver.stdin.as_mut().unwrap(), "{job}").expect("the browser's driver runs");
        let Ok(line) = self.responses.recv_timeout(DRIVER_DEADLINE) else {
            panic!("the browser's driver has ended or hangs at {job}");
        };
        let mut response: Value = serde_json::from_str(&line).unwrap();
        if let Some(error) = response["error"].as_str() {
            panic!("the browser failed at {job}:\n{error}");
        }
        response["ok"].take()
    }
}

impl Drop for Browser {
    /// Ends the driver's input, upon which the driver closes Chromium and removes its profile.
    fn drop(&mut self) {
        drop(self.driver.stdin.take());
        if !exits_in_time(&self.driver) {
            let _ = self.driver.kill();
        }
        let _ = self.driver.wait();
    }
}
