using Npgsql;
using NpgsqlTypes;

namespace Loom.Bench.Bank;

/// <summary>How an <see cref="Account"/> is stored in PostgreSQL. Columns are faster there than one JSON value.</summary>
internal static class AccountRows
{
    /// <summary>The collation "C" compares bytes, as Loom does, and is PostgreSQL's fastest.</summary>
    public static string CreateTable(string table) =>
        $"""
            CREATE TABLE {table} (
                id bigint PRIMARY KEY,
                customer text COLLATE "C" NOT NULL,
                balance bigint NOT NULL CHECK (balance >= 0),
                postings integer NOT NULL,
                holder text,
                email text,
                street text,
                city text,
                iban text,
                opened timestamptz,
                note text
            );
            CREATE INDEX ON {table} (customer);
            CREATE INDEX ON {table} (balance);
            """;

    public static void Write(NpgsqlBinaryImporter copy, Account account)
    {
        copy.StartRow();
        copy.Write(account.Id, NpgsqlDbType.Bigint);
        copy.Write(account.Customer, NpgsqlDbType.Text);
        copy.Write(account.Balance, NpgsqlDbType.Bigint);
        copy.Write(account.Postings, NpgsqlDbType.Integer);
        copy.Write(account.Holder, NpgsqlDbType.Text);
        copy.Write(account.Email, NpgsqlDbType.Text);
        copy.Write(account.Street, NpgsqlDbType.Text);
        copy.Write(account.City, NpgsqlDbType.Text);
        copy.Write(account.Iban, NpgsqlDbType.Text);
        copy.Write(account.Opened, NpgsqlDbType.TimestampTz);
        copy.Write(account.Note, NpgsqlDbType.Text);
    }

    public static Account Read(NpgsqlDataReader row) =>
        new(
            Id: row.GetInt64(0),
            Customer: row.GetString(1),
            Balance: row.GetInt64(2),
            Postings: row.GetInt32(3),
            Holder: row.GetString(4),
            Email: row.GetString(5),
            Street: row.GetString(6),
            City: row.GetString(7),
            Iban: row.GetString(8),
            Opened: row.GetDateTime(9),
            Note: row.GetString(10)
        );
}
