//! Futures that make progress together. Unlike tasks, they may borrow.

use std::pin::Pin;
use std::task::Poll;

pub(super) struct Pool<'a, T>(Vec<Pin<Box<dyn Future<Output = T> + 'a>>>);

impl<'a, T> Pool<'a, T> {
    pub fn new() -> Self {
        Pool(Vec::new())
    }

    pub fn add(&mut self, future: impl Future<Output = T> + 'a) {
        self.0.push(Box::pin(future));
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// The result of the next future that ends; `None` if the pool is empty. Cancelling this loses nothing.
    pub async fn next(&mut self) -> Option<T> {
        std::future::poll_fn(|context| {
            for place in 0..self.0.len() {
                if let Poll::Ready(result) = self.0[place].as_mut().poll(context) {
                    drop(self.0.remove(place));
                    return Poll::Ready(Some(result));
                }
            }
            if self.0.is_empty() { Poll::Ready(None) } else { Poll::Pending }
        })
        .await
    }
}
