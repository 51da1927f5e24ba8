using System.Text.Json;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>A record of the bank. <see cref="Customer"/> and <see cref="Balance"/> each have an index.</summary>
internal sealed record Account(
    long Id,
    string Customer,
    long Balance,
    int Postings,
    string Holder,
    string Email,
    string Street,
    string City,
    string Iban,
    DateTime Opened,
    string Note
)
{
    public const int JsonBytes = 500;
    public const int PerCustomer = 50;

    /// <summary>The note fills a record with a typical id up to <see cref="JsonBytes"/>.</summary>
    private static readonly int NoteLength =
        JsonBytes - JsonSerializer.SerializeToUtf8Bytes(Create(50_000, CustomerName(0), "")).Length;

    /// <summary>Returns a new account of a bank that has <paramref name="records"/> of them.</summary>
    public static Account Open(long id, int records)
    {
        // The accounts of a customer lie far apart, so a query cannot find them all in one page of the disk.
        string customer = CustomerName(id % (records / PerCustomer));
        return Create(id, customer, Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", NoteLength));
    }

    public static string CustomerName(long number) => Invariant($"customer-{number:D7}");

    /// <summary>Balances do not follow the order of the ids, so that loading inserts all over their index.</summary>
    public static long OpeningBalance(long id) => 10_000_000 + (id * 618_041 % 1_000_003);

    /// <summary>Returns the account after a posting. An overdraft is refused, which is the bank's only rule.</summary>
    public Account Post(long amount)
    {
        if (Balance + amount < 0)
        {
            throw new InvalidOperationException($"The account {Id} would be overdrawn.");
        }

        return this with
        {
            Balance = Balance + amount,
            Postings = Postings + 1,
        };
    }

    private static Account Create(long id, string customer, string note) =>
        new(
            id,
            customer,
            OpeningBalance(id),
            Postings: 0,
            Holder: Invariant($"Account Holder {id}"),
            Email: Invariant($"account-{id}@example.org"),
            Street: Invariant($"{id % 500} Old Market Square"),
            City: "Springfield",
            Iban: Invariant($"DE{id:D20}"),
            Opened: DateTime.UnixEpoch.AddYears(50).AddMinutes(id),
            note
        );
}
