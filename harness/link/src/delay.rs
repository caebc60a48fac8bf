//! The distributions of delays. `core` has no logarithms or roots, so they use basic arithmetic only.

use crate::{Draws, Policy, Purpose, Shape};

impl Policy {
    /// Draws a delay.
    pub(crate) fn delay(&self, draws: &mut impl Draws) -> u64 {
        let [mean, spread] = self.delay;
        if mean == 0 && spread == 0 {
            return 0;
        }
        let mut fraction = |n| draws.fraction(Purpose::delay(n));
        let off = match self.shape {
            Shape::Uniform => 2.0 * fraction(0) - 1.0,
            // The sum of twelve uniform numbers is close to normal, with variance 1.
            Shape::Normal => (0..12).map(fraction).sum::<f64>() - 6.0,
            // netem's table: Pareto with shape 3, less its mean of 1.5, times 16/3, cut off at 4.
            Shape::Pareto => ((cube_root((1.0 / (1.0 - fraction(0))).min(12.0)) - 1.5) * 16.0 / 3.0).min(4.0),
        };
        // The cast saturates, so a negative delay becomes 0.
        (mean as f64 + off * spread as f64) as u64
    }
}

/// The cube root of a number from 1 to 12, by Newton's method.
fn cube_root(number: f64) -> f64 {
    (0..12).fold(number, |root, _| root - (root * root * root - number) / (3.0 * root * root))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cube_roots_are_right() {
        for root in [1.0, 1.5, 2.0, 2.25] {
            assert!((cube_root(root * root * root) - root).abs() < 1e-9);
        }
    }
}
