//! [`BoxedFuture`]: a future whose code is compiled once, in the crate that creates it.

use std::pin::Pin;

/// A future behind a pointer. The body of an `async fn` is compiled again in each crate that awaits it, with that
/// crate's optimization level; a boxed one is not. Large futures that run once for a request or less often are worth
/// the allocation.
pub type BoxedFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
