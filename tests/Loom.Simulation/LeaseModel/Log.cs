using System.Numerics;

namespace Loom.Simulation.LeaseModel;

/// <summary>
/// Up to four entries of four bits each: the term, whether the entry writes only keys outside of the leased prefixes, and
/// whether it is the scenario's next configuration.
/// Index 0 is the committed start of term 1, with the first configuration.
/// </summary>
internal readonly record struct Log(ushort Bits)
{
    public const int Capacity = 4;

    private const int OutsideBit = 4;
    private const int ConfigurationBit = 8;
    private const int ConfigurationBits = 0x8888;

    public int Length => (35 - BitOperations.LeadingZeroCount((uint)Bits)) / 4;

    public int LastTerm => TermAt(Length);

    /// <summary>The place of the newest configuration in <see cref="Scenario.Configurations"/>.</summary>
    public int Configuration => BitOperations.PopCount((uint)(Bits & ConfigurationBits));

    public int ConfigurationIndex => new Log((ushort)(Bits & ConfigurationBits)).Length;

    public int TermAt(int index) => index == 0 ? 1 : (Bits >> (4 * (index - 1))) & (OutsideBit - 1);

    public bool IsOutside(int index) => ((Bits >> (4 * (index - 1))) & OutsideBit) != 0;

    public bool IsConfiguration(int index) => Prefix(index).ConfigurationIndex == index;

    public Log Prefix(int length) => new((ushort)(Bits & ((1 << (4 * length)) - 1)));

    public bool StartsWith(Log other) => Prefix(other.Length) == other;

    public bool IsUpToDateWith(Log other) =>
        LastTerm > other.LastTerm || (LastTerm == other.LastTerm && Length >= other.Length);

    public Log Append(int term, bool isConfiguration, bool isOutside)
    {
        int entry = term | (isConfiguration ? ConfigurationBit : 0) | (isOutside ? OutsideBit : 0);
        return new((ushort)(Bits | (entry << (4 * Length))));
    }
}
