use squall_testing::Test;

pub fn tests() -> Vec<Test> {
    Vec::new()
}
