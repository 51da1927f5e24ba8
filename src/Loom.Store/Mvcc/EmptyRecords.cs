using Loom.Raft;

namespace Loom.Store.Mvcc;

/// <summary>
/// A record directory that keeps nothing across restarts. Each process starts with an empty store, and replays the
/// whole log.
/// </summary>
internal sealed class EmptyRecords(Func<IRecordStore> open, Func<IRecordStore> openBeside) : IRecordDirectory
{
    public OpenedRecords Open(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild) => new(open(), null, 0);

    public IRecordInstallation BeginInstall() => new Installation(openBeside());

    public void Condemn()
    {
        // Nothing outlives the process anyway.
    }

    private sealed class Installation(IRecordStore records) : IRecordInstallation
    {
        private bool adopted;

        public IRecordStore Records => records;

        public void Complete(StoredState state) { }

        public void Adopt() => adopted = true;

        public void DeleteReplaced() { }

        public void Dispose()
        {
            if (!adopted)
            {
                records.Dispose();
            }
        }
    }
}
