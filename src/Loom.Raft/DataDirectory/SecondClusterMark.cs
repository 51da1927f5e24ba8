using System.Text;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Written when a member learns that its cluster was formed beside one that still serves (N6): the file
/// DIRECTORY/second-cluster. Without it, each start would serve clients until the first cluster calls again.
/// Clients may have written here, so the directory is never put aside by itself. The name is the mark. The content is
/// UTF-8 text for the operator, and is not read.
/// </summary>
internal static class SecondClusterMark
{
    private const string FileName = "second-cluster";

    /// <summary>Durable on return.</summary>
    /// <returns>Why the member ends.</returns>
    public static RaftException Write(IFileSystem files, string directory, string what)
    {
        using IFile file = files.Open($"{directory}/{FileName}", create: true);
        files.FlushDirectory(directory);
        try
        {
            file.Write(0, Encoding.UTF8.GetBytes(what + "\n"));
            file.Flush();
        }
        catch (NoSpaceException)
        {
            // An empty file takes no block, and is a mark, too.
        }
        return new RaftException(RaftErrorCode.Stopped, $"{what}. {Advice(directory)}");
    }

    /// <exception cref="RaftException">CannotOpen: the directory has the mark.</exception>
    public static void RequireNone(IFileSystem files, string directory)
    {
        if (files.FileExists($"{directory}/{FileName}"))
        {
            throw RaftException.CannotOpen(Advice(directory));
        }
    }

    private static string Advice(string directory) =>
        $"{directory} belongs to a second cluster, which was formed while the first one could not be heard. "
        + "Keep this directory: the first cluster lacks what clients wrote here. "
        + "To join the first cluster, start this member with an empty directory. "
        + $"To go on with the second one, stop the members of the first, and delete {directory}/{FileName}.";
}
