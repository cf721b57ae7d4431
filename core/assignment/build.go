package assignment

// BuildPath runs a build on a node. Its request and its response are those of imagespec.BuildPath.
const BuildPath = "/rpc/build"
