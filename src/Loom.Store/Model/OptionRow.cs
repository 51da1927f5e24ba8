using Loom.Platform.Tls;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>One option of <see cref="LoomOptions"/>, as a row of <see cref="StoreOptionTable"/>.</summary>
/// <param name="Entry">Its name, its default, its bounds and its help.</param>
/// <param name="Flag">The flag of the node that sets it, without dashes; null: there is none.</param>
/// <param name="Traits">How flags and reports treat it.</param>
internal abstract record OptionRow(OptionEntry Entry, string? Flag, OptionTraits Traits)
{
    public bool Has(OptionTraits trait) => (Traits & trait) != 0;

    /// <summary>Sets the default of a text, a number or a duration. Other options start with their property's value.</summary>
    public abstract void SetDefault(LoomOptions options);

    /// <summary>A sentence that names the option and the fix; none when the value is within its bounds.</summary>
    public abstract IEnumerable<string> Errors(LoomOptions options);

    /// <summary>The value, for the reports of a member.</summary>
    public abstract string Report(LoomOptions options);
}

/// <summary>A row with the getter and the setter of its property: the native node has no reflection.</summary>
internal sealed record OptionRow<T>(
    OptionEntry Entry,
    Func<LoomOptions, T> Get,
    Action<LoomOptions, T> Set,
    string? Flag,
    OptionTraits Traits
) : OptionRow(Entry, Flag, Traits)
{
    public override void SetDefault(LoomOptions options)
    {
        if (Entry is IOptionValues<T> values)
        {
            Set(options, values.Default);
        }
    }

    public override IEnumerable<string> Errors(LoomOptions options) =>
        Entry is IOptionValues<T> values ? values.Errors(Get(options)) : [];

    public override string Report(LoomOptions options) =>
        Get(options) switch
        {
            bool isOn => isOn ? "true" : "false",
            TimeSpan duration => OptionText.Duration(duration),
            IEnumerable<string> texts => string.Join(',', texts),
            IEnumerable<InitialMember> members => string.Join(
                ',',
                members.Select(m => $"{m.Name}@{m.Datacenter}={string.Join('|', m.PeerUrls)}")
            ),
            TlsOptions tls => $"on, callers need {(TlsCheck.AsksForCertificate(tls) ? "a" : "no")} certificate",
            null when this is OptionRow<TlsOptions?> => "off",
            LoomBackupStorage storage => storage.Location,
            var value => FormattableString.Invariant($"{value}"),
        };
}
