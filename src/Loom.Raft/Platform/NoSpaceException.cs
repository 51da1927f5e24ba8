namespace Loom.Raft.Platform;

/// <summary>
/// Says that the file system is full (ENOSPC) or its quota is reached (EDQUOT). That was found while asking for space,
/// before anything was written into it, so the operation may be retried later (rule S6). A flush never throws it,
/// because what a flush could not write is lost, and the member must stop (rule L1).
/// </summary>
internal sealed class NoSpaceException(string message, Exception? inner = null) : IOException(message, inner);
