//! Writes the client's messages, so that its users need no protoc. script/protos runs this in the client's folder.

fn main() -> std::io::Result<()> {
    prost_build::Config::new()
        .bytes(["."])
        .btree_map(["."])
        .disable_comments(["."])
        .out_dir("src/generated")
        .compile_protos(&["rustfs/metadata/v1/metadata.proto"], &["../../Protos"])
}
