using Loom.Raft.Platform;

namespace Loom.Store.Model;

/// <summary>
/// A backup that is being written. It lies under NAME.part until it is published. Disposal removes that part.
/// </summary>
internal abstract class BackupPart : ForwardOnlyStream
{
    public const string Suffix = ".part";

    public override bool CanWrite => true;

    /// <summary>Makes what was written durable, and returns it as the storage has it.</summary>
    public abstract BackupSource Complete();

    /// <summary>Gives the completed part its name, durably and in one step.</summary>
    /// <exception cref="LoomException">TargetExists: the name was taken meanwhile, and may not be replaced.</exception>
    public abstract void Publish();

    public abstract override void Write(ReadOnlySpan<byte> buffer);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));
}

/// <summary>The bytes of a backup, which can be read more than once.</summary>
internal sealed record BackupSource(string Path, Func<Stream> Open, Func<long> Length)
{
    /// <summary>Without its folder or prefix.</summary>
    public string Name { get; init; } = "";
}

/// <summary>A file or an object in a <see cref="LoomBackupStorage"/>.</summary>
internal sealed record StoredFile(string Name, long Bytes, DateTimeOffset Written, bool IsLink = false);
