using Loom.Raft;
using Loom.Raft.Options;
using Loom.Store.Options;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using static Loom.Store.Hosting.ConfigurationValues;

namespace Loom.Store.Hosting;

/// <summary>
/// Configuration → options, by hand: no reflection. A value that cannot be read and a key that is no setting are faults
/// with their path, next to all the others.
/// </summary>
/// <param name="configuration">The section.</param>
/// <param name="optionsName">The options that it fills. The faults of one store are not those of another.</param>
internal sealed class LoomConfiguration(IConfiguration configuration, string optionsName = "")
    : IValidateOptions<LoomOptions>
{
    private static readonly ConfigurationKeys<TlsOptions> TlsKeys = new ConfigurationKeys<TlsOptions>(
        "a setting of TLS"
    )
        .Add(nameof(TlsOptions.CertificateFile), Text, (tls, value) => tls.CertificateFile = value)
        .Add(nameof(TlsOptions.KeyFile), Text, (tls, value) => tls.KeyFile = value)
        .Add(nameof(TlsOptions.TrustedCaFile), Text, (tls, value) => tls.TrustedCaFile = value)
        .Add(nameof(TlsOptions.ClientCertificateRequired), Boolean, (tls, value) =>
            tls.ClientCertificateRequired = value
        )
        .Add(nameof(TlsOptions.AllowedCommonNames), List, (tls, value) => tls.AllowedCommonNames = value)
        .Add(nameof(TlsOptions.AllowedHostNames), List, (tls, value) => tls.AllowedHostNames = value)
        .Add(nameof(TlsOptions.Protocols), Protocols, (tls, value) => tls.Protocols = value)
        .Add(nameof(TlsOptions.CipherSuites), Suites, (tls, value) => tls.CipherSuites = value)
        .Add(nameof(TlsOptions.TrustAnyCertificate), Boolean, (tls, value) => tls.TrustAnyCertificate = value);

    private static readonly ConfigurationKeys<LoomOptions> Keys = new ConfigurationKeys<LoomOptions>(
        "a setting of Loom"
    )
        .Add(RaftOptionTable.Name, (options, value) => options.Name = value)
        .Add(RaftOptionTable.Datacenter.Name, Text, (options, value) => options.Datacenter = value)
        .Add(RaftOptionTable.DataDirectory, (options, value) => options.DataDirectory = value)
        .Add(RaftOptionTable.InitialCluster.Name, Members, (options, value) => options.InitialCluster = value)
        .Add(RaftOptionTable.JoinOnly.Name, Boolean, (options, value) => options.JoinOnly = value)
        .Add(RaftOptionTable.Seeds.Name, List, (options, value) => options.Seeds = value)
        .Add(RaftOptionTable.ClusterToken, (options, value) => options.ClusterToken = value)
        .Add(RaftOptionTable.ListenPeerUrls.Name, List, (options, value) => options.ListenPeerUrls = value)
        .Add(RaftOptionTable.PeerTls.Name, Tls, (options, value) => options.PeerTls = value)
        .Add(RaftOptionTable.AdvertiseClientUrls.Name, List, (options, value) => options.AdvertiseClientUrls = value)
        .Add(RaftOptionTable.HeartbeatInterval, (options, value) => options.HeartbeatInterval = value)
        .Add(RaftOptionTable.ElectionTimeout, (options, value) => options.ElectionTimeout = value)
        .Add(RaftOptionTable.PlacementGoal.Name, Goal, (options, value) => options.PlacementGoal = value)
        .Add(RaftOptionTable.RequestTimeout, (options, value) => options.RequestTimeout = value)
        .Add(RaftOptionTable.AutopilotFailoverDelay, (options, value) => options.AutopilotFailoverDelay = value)
        .Add(RaftOptionTable.AutopilotRemovalDelay, (options, value) => options.AutopilotRemovalDelay = value)
        .Add(RaftOptionTable.LeaveOnStop.Name, Boolean, (options, value) => options.LeaveOnStop = value)
        .Add(RaftOptionTable.PreferredDatacenters.Name, List, (options, value) => options.PreferredDatacenters = value)
        .Add(StoreOptionTable.ReadLeases.Name, Boolean, (options, value) => options.ReadLeases = value)
        .Add(StoreOptionTable.MaxRequestBytes, (options, value) => options.MaxRequestBytes = value)
        .Add(StoreOptionTable.MaxTransactionOperations, (options, value) => options.MaxTransactionOperations = value)
        .Add(StoreOptionTable.RecordMemoryBytes, (options, value) => options.RecordMemoryBytes = value)
        .Add(RaftOptionTable.SnapshotCount, (options, value) => options.SnapshotCount = value)
        .Add(RaftOptionTable.SnapshotCatchUpEntries, (options, value) => options.SnapshotCatchUpEntries = value)
        .Add(RaftOptionTable.SnapshotBytesPerSecond, (options, value) => options.SnapshotBytesPerSecond = value)
        .Add(StoreOptionTable.QuotaBytes, (options, value) => options.QuotaBytes = value)
        .Add(StoreOptionTable.MinFreeDiskBytes, (options, value) => options.MinFreeDiskBytes = value)
        .Add(StoreOptionTable.AuditRetentionBytes, (options, value) => options.AuditRetentionBytes = value)
        .Add(StoreOptionTable.AutoCompactionPeriod, (options, value) => options.AutoCompactionPeriod = value)
        .Add(StoreOptionTable.AutoCompactionRevisions, (options, value) => options.AutoCompactionRevisions = value)
        .Add(StoreOptionTable.BackupSchedule, (options, value) => options.BackupSchedule = value)
        .Add(StoreOptionTable.BackupDirectory, (options, value) => options.BackupDirectory = value)
        .Add(StoreOptionTable.BackupKeyFile, (options, value) => options.BackupKeyFile = value)
        .Add(StoreOptionTable.BackupKeep, (options, value) => options.BackupKeep = value)
        .Add(StoreOptionTable.BackupKeepDays, (options, value) => options.BackupKeepDays = value)
        .Add(StoreOptionTable.DirectoryLockTimeout, (options, value) => options.DirectoryLockTimeout = value)
        .Add(StoreOptionTable.WatchProgressInterval, (options, value) => options.WatchProgressInterval = value)
        .Add(StoreOptionTable.AuthTokenTimeToLive, (options, value) => options.AuthTokenTimeToLive = value)
        .Add(StoreOptionTable.PasswordCost, (options, value) => options.PasswordCost = value);

    private readonly List<string> errors = [];

    /// <summary>What may stand in the section, for the test that no option is forgotten.</summary>
    internal static IEnumerable<string> KeyNames =>
        [.. Keys.Names, .. TlsKeys.Names.Select(name => $"{nameof(LoomOptions.PeerTls)}:{name}")];

    public ValidateOptionsResult Validate(string? name, LoomOptions options) =>
        (name ?? "") != optionsName ? ValidateOptionsResult.Skip
        : errors.Count == 0 ? ValidateOptionsResult.Success
        : ValidateOptionsResult.Fail(errors);

    public void Bind(LoomOptions options)
    {
        errors.Clear();
        if (configuration is IConfigurationSection section && !section.GetChildren().Any())
        {
            errors.Add(
                $"The configuration has no settings under {section.Path}: correct the name of the section, or call AddLoom without one for the defaults."
            );
        }

        Keys.Bind(configuration, options, errors);
    }

    public static TlsOptions Tls(IConfigurationSection section, List<string> errors)
    {
        TlsOptions tls = new();
        TlsKeys.Bind(section, tls, errors);
        return tls;
    }
}
