//! Appends each request to a file that it never flushes, and answers with the file.

use std::fs::File;
use std::io::{Read as _, Result, Write as _};
use std::net::{TcpListener, TcpStream};

fn store(mut file: &File, data: &[u8]) -> Result<()> {
    file.write_all(data) // inner
}

fn serve(file: &File, mut peer: TcpStream) -> Result<()> {
    let mut request = [0; 99];
    let len = peer.read(&mut request)?;
    store(file, &request[len.min(3)..len])?; // outer
    peer.write_all(&[b"ok".to_vec(), std::fs::read("numbers")?].concat())
}

fn main() -> Result<()> {
    let file = File::options().append(true).create(true).open("numbers")?;
    for peer in TcpListener::bind("0.0.0.0:7000")?.incoming() {
        serve(&file, peer?).ok();
    }
    Ok(())
}
