using Loom.Platform.Tls;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>Describes one option of <see cref="LoomOptions"/>, as a row of <see cref="StoreOptionTable"/>.</summary>
/// <param name="Entry">The option's name, default, bounds and help text.</param>
/// <param name="Flag">The node's command-line flag that sets the option, without dashes, or null if it has
/// none.</param>
/// <param name="Traits">How flags and reports treat the option.</param>
internal abstract record OptionRow(OptionEntry Entry, string? Flag, OptionTraits Traits)
{
    public bool Has(OptionTraits trait) => (Traits & trait) != 0;

    /// <summary>
    /// Sets the option to its default if it is a text, a number or a duration. Other options keep the initial value of
    /// their property.
    /// </summary>
    public abstract void SetDefault(LoomOptions options);

    /// <summary>
    /// Returns a sentence that names the option and the fix if the value is out of bounds, and otherwise nothing.
    /// </summary>
    public abstract IEnumerable<string> Errors(LoomOptions options);

    /// <summary>Returns the option's value as text, for the reports of a member.</summary>
    public abstract string Report(LoomOptions options);
}

/// <summary>
/// An option row with delegates that get and set its property. They replace reflection, which the natively compiled
/// node does not have.
/// </summary>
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
