namespace Loom.Bench.Wide.Suites;

/// <summary>What one caller does with Loom's keys or with etcd's. It keeps its lease and its streams between calls.</summary>
internal interface IKeyCaller : IAsyncDisposable
{
    /// <summary>The time to live of each lease. It outlasts a run.</summary>
    static readonly TimeSpan LeaseTime = TimeSpan.FromHours(1);

    Task<byte[]?> GetAsync(byte[] key);

    Task PutAsync(byte[] key, byte[] value);

    /// <summary>Renews the caller's lease, and returns its time to live in seconds.</summary>
    Task<long> RenewAsync();

    /// <summary>Grants a lease and revokes it. Returns its time to live in seconds.</summary>
    Task<long> GrantAndRevokeAsync();

    /// <summary>Acquires a lock that is free, and releases it.</summary>
    Task LockAndUnlockAsync(string name);

    /// <summary>Puts a key, and returns the value that its watch reports. A caller always passes the same key.</summary>
    Task<byte[]> PutAndWatchAsync(byte[] key, byte[] value);
}
