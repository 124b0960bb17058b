/* Rotation schedules (docs/reference/aws.md 3.14.5): random rules and dates against a reference
 * that goes from hour to hour, through a calendar of the C library's.
 *
 * REDOUBT_SEED=n begins there, REDOUBT_ROUNDS=n tries so many. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "model/schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const int64_t HOUR = 3600000;
static const int64_t DAY = 86400000;

enum { ROUNDS = 20000, LONG_ROUNDS = 100000 }; /* `tests/run all` has the long run */

/* ---- The calendar ---- */

enum {
    FIRST_DAY = 10957, /* 1 January 2000 */
    CALENDAR_DAYS = 366 * 350,
    NEVER_DAYS = 42 * 366, /* what has not come by then never does */
};

static struct calendar_row {
    uint8_t month;    /* from 1 on, as all of them */
    uint8_t day;      /* of the month */
    uint8_t weekday;  /* 1: Sunday */
    bool is_last;     /* day of its month */
    bool is_last_one; /* of its weekday in this month */
} rows[CALENDAR_DAYS];

static void fill_calendar(void) {
    for (int i = 0; i < CALENDAR_DAYS; i++) {
        time_t seconds = (time_t)(FIRST_DAY + i) * 86400;
        struct tm tm;
        assert_non_null(gmtime_r(&seconds, &tm));
        rows[i] = (struct calendar_row){.month = (uint8_t)(tm.tm_mon + 1),
                                        .day = (uint8_t)tm.tm_mday,
                                        .weekday = (uint8_t)(tm.tm_wday + 1)};
        if (i > 0) {
            rows[i - 1].is_last = rows[i].day == 1;
        }
        if (i >= 7) {
            rows[i - 7].is_last_one = rows[i].month != rows[i - 7].month;
        }
    }
}

static const struct calendar_row *row_of(int64_t day) {
    assert_in_range(day, FIRST_DAY, FIRST_DAY + CALENDAR_DAYS - 8);
    return &rows[day - FIRST_DAY];
}

/* ---- Chance ---- */

static uint64_t rng;

static uint64_t roll(void) {
    uint64_t z = (rng += 0x9e3779b97f4a7c15u);

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

static int below(int n) {
    return (int)(roll() % (uint64_t)n);
}

/* ---- What an author writes, and means ---- */

enum { ITEMS = 3 };

/* One field as its author means it. */
struct item {
    bool all;
    bool ranged;
    int from;
    int to;
    int step; /* 0: none */
};
struct field {
    int min;
    int max;
    struct item items[ITEMS];
    int n;
    bool has[32]; /* of the values */
};

static bool item_has(const struct field *field, const struct item *item, int value) {
    int span = field->max - field->min + 1;
    int step = item->step == 0 ? 1 : item->step;
    int offset;

    if (item->all) {
        return (value - field->min) % step == 0;
    }
    if (item->ranged) {
        offset = (value - item->from + span) % span;
        return offset <= (item->to - item->from + span) % span && offset % step == 0;
    }
    if (item->step != 0) {
        return value >= item->from && (value - item->from) % step == 0;
    }
    return value == item->from;
}

static void gather(struct field *field) {
    for (int value = field->min; value <= field->max; value++) {
        for (int i = 0; i < field->n; i++) {
            field->has[value] = field->has[value] || item_has(field, &field->items[i], value);
        }
    }
}

static void write_value(char *out, size_t size, int value, int min, const char *names) {
    if (names != NULL && below(2) == 0) {
        char name[4];
        memcpy(name, names + (value - min) * 3, 3);
        name[3] = '\0';
        if (below(3) == 0) {
            name[1] = (char)(name[1] - 'A' + 'a'); /* names in any case */
        }
        (void)snprintf(out, size, "%s", name);
    } else {
        (void)snprintf(out, size, "%d", value);
    }
}

static void random_field(struct field *field, int min, int max, const char *names, char *out,
                         size_t size) {
    size_t len = 0;

    *field = (struct field){.min = min, .max = max, .n = 1 + (below(3) == 0) + (below(5) == 0)};
    for (int i = 0; i < field->n; i++) {
        struct item *item = &field->items[i];
        char from[16];
        char to[16];
        char step[16] = "";
        *item = (struct item){.all = below(5) == 0,
                              .ranged = below(3) == 0,
                              .from = min + below(max - min + 1),
                              .to = min + below(max - min + 1),
                              .step = below(3) == 0 ? 1 + below(max) : 0};
        write_value(from, sizeof(from), item->from, min, names);
        write_value(to, sizeof(to), item->to, min, names);
        if (item->step > 0) {
            (void)snprintf(step, sizeof(step), "/%d", item->step);
        }
        if (item->all) {
            /* "/2" is as good as "*" with it. */
            const char *star = item->step > 0 && below(2) == 0 ? "" : "*";
            len += (size_t)snprintf(out + len, size - len, "%s%s%s", i > 0 ? "," : "", star, step);
        } else if (item->ranged) {
            len += (size_t)snprintf(out + len, size - len, "%s%s-%s%s", i > 0 ? "," : "", from, to,
                                    step);
        } else {
            len += (size_t)snprintf(out + len, size - len, "%s%s%s", i > 0 ? "," : "", from, step);
        }
    }
    gather(field);
}

struct reference {
    enum { BY_DAYS, BY_HOURS, BY_MONTH_DAY, BY_WEEKDAY, LAST_DAY, LAST_WEEKDAY, NTH } kind;
    bool is_count; /* AutomaticallyAfterDays, no expression */
    int every;
    int hour;
    int hour_step; /* 0: none */
    int weekday;
    int nth;
    struct field days;
    struct field months;
    struct field weekdays;
    int duration; /* 0: none */
    int64_t origin;
};

static bool hour_begins(const struct reference *ref, int hour) {
    return ref->hour_step == 0 ? hour == ref->hour
                               : hour >= ref->hour && (hour - ref->hour) % ref->hour_step == 0;
}

static bool day_counts(const struct reference *ref, int64_t day) {
    const struct calendar_row *row = row_of(day);

    if (ref->kind == BY_DAYS) {
        return day > ref->origin / DAY && (day - ref->origin / DAY) % ref->every == 0;
    }
    if (ref->kind == BY_HOURS) {
        return day > ref->origin / DAY;
    }
    if (!ref->months.has[row->month]) {
        return false;
    }
    switch (ref->kind) {
    case BY_MONTH_DAY:
        return ref->days.has[row->day];
    case BY_WEEKDAY:
        return ref->weekdays.has[row->weekday];
    case LAST_DAY:
        return row->is_last;
    case LAST_WEEKDAY:
        return row->weekday == ref->weekday && row->is_last_one;
    case NTH:
        return row->weekday == ref->weekday && row->day > 7 * (ref->nth - 1) &&
               row->day <= 7 * ref->nth;
    case BY_DAYS:
    case BY_HOURS:
        break;
    }
    return false;
}

/* A window begins at this full hour of a day that counts. */
static bool hour_counts(const struct reference *ref, int64_t day, int hour) {
    if (ref->kind == BY_DAYS) {
        return hour == 0;
    }
    if (ref->kind == BY_HOURS) {
        return ((day - ref->origin / DAY - 1) * 24 + hour) % ref->every == 0;
    }
    return hour_begins(ref, hour);
}

static int hours_a_day(const struct reference *ref) {
    int n = 0;

    for (int hour = 0; hour < 24; hour++) {
        n += hour_begins(ref, hour) ? 1 : 0;
    }
    return n;
}

/* No window goes over midnight. */
static int64_t window_end(const struct reference *ref, int64_t start) {
    bool hourly = ref->kind == BY_HOURS || (ref->kind != BY_DAYS && hours_a_day(ref) > 1);
    int64_t hours = ref->duration != 0 ? ref->duration : hourly ? 1 : 24;
    int64_t midnight = (start / DAY + 1) * DAY;

    return start + hours * HOUR < midnight ? start + hours * HOUR : midnight;
}

/* The first window whose end (or start) is behind `when`; -1: there is none. */
static int64_t slow_find(const struct reference *ref, int64_t when, bool by_end) {
    for (int64_t day = when / DAY; day < when / DAY + NEVER_DAYS; day++) {
        for (int hour = 0; day_counts(ref, day) && hour < 24; hour++) {
            int64_t start = day * DAY + hour * HOUR;
            if (hour_counts(ref, day, hour) && (by_end ? window_end(ref, start) : start) > when) {
                return start;
            }
        }
    }
    return -1;
}

static int64_t slow_next(const struct reference *ref, int64_t after) {
    return slow_find(ref, after, false);
}

/* The window that `when` lies in, or else the next one. */
static int64_t slow_window_at(const struct reference *ref, int64_t when) {
    return slow_find(ref, when, true);
}

/* What is late by a count of days may happen on any day; else only in a window of the schedule. */
static int64_t slow_overdue(const struct reference *ref, int64_t when) {
    int64_t today = when / DAY * DAY;

    if (ref->kind != BY_DAYS) {
        return slow_window_at(ref, when);
    }
    return when < window_end(ref, today) ? today : today + DAY;
}

/* AutomaticallyAfterDays as it is shown. */
static int64_t slow_days(const struct reference *ref, int64_t when) {
    int64_t days = 0;

    if (ref->kind == BY_DAYS) {
        return ref->every;
    }
    if (ref->kind != BY_HOURS) {
        days = slow_next(ref, when) / DAY - when / DAY;
        return days < 1 ? 1 : days > 1000 ? 1000 : days;
    }
    while (days * 24 < ref->every) {
        days++;
    }
    return days;
}

static bool duration_is_fine(const struct reference *ref) {
    if (ref->duration == 0) {
        return true;
    }
    if (ref->kind == BY_DAYS || ref->kind == BY_HOURS) {
        return ref->duration <= 24 && (ref->kind == BY_DAYS || ref->duration <= ref->every);
    }
    for (int hour = 0; hour < 24; hour++) {
        for (int i = 0; hour_begins(ref, hour) && i < ref->duration; i++) {
            if (hour + i > 23 || (i > 0 && hour_begins(ref, hour + i))) {
                return false;
            }
        }
    }
    return ref->duration <= 24;
}

static bool cadence_is_fine(const struct reference *ref) {
    if (ref->kind == BY_DAYS) {
        return ref->every <= (ref->is_count ? 1000 : 999);
    }
    if (ref->kind == BY_HOURS) {
        return ref->every >= 4 && ref->every <= 999 * 24;
    }
    for (int hour = 0; hour < 24; hour++) {
        for (int i = 1; i < 4; i++) {
            if (hour_begins(ref, hour) && hour_begins(ref, (hour + i) % 24)) {
                return false;
            }
        }
    }
    return true;
}

/* From 2001 to 2128, most in years that have a leap day, or should have one; many at an edge. */
static int64_t random_date(void) {
    static const int years[] = {2004, 2024, 2028, 2096, 2100, 2104};
    struct tm tm = {.tm_mon = 1, .tm_mday = 28};
    int64_t date = 1000000000000 + (int64_t)(roll() % (uint64_t)(4000000000000));

    if (below(2) == 0) {
        tm.tm_year = years[below(ARRAY_LEN(years))] - 1900;
        date = (int64_t)timegm(&tm) * 1000 + (int64_t)(roll() % (uint64_t)(3 * DAY));
    }
    return below(4) > 0 ? date : below(2) > 0 ? date / HOUR * HOUR : date / DAY * DAY;
}

static void random_reference(struct reference *ref, char *out, size_t size) {
    static const char month_names[] = "JANFEBMARAPRMAYJUNJULAUGSEPOCTNOVDEC";
    static const char day_names[] = "SUNMONTUEWEDTHUFRISAT";
    char hours[32];
    char days[64] = "?";
    char months[96];
    char weekdays[64] = "?";

    *ref = (struct reference){.kind = (unsigned)below(7),
                              .hour = below(24),
                              .hour_step = below(3) == 0 ? 1 + below(23) : 0,
                              .weekday = 1 + below(7),
                              .nth = 1 + below(5),
                              .duration = below(2) == 0 ? 1 + below(26) : 0};
    ref->origin = random_date();
    if (ref->kind == BY_DAYS || ref->kind == BY_HOURS) {
        ref->every = 1 + below(below(3) > 0 ? 60 : ref->kind == BY_DAYS ? 1100 : 25000);
        ref->is_count = ref->kind == BY_DAYS && below(2) == 0;
        (void)snprintf(out, size, "rate(%d %s)", ref->every,
                       ref->kind == BY_DAYS ? (ref->every == 1 ? "day" : "days") : "hours");
        return;
    }
    if (ref->hour_step == 0) {
        (void)snprintf(hours, sizeof(hours), "%d", ref->hour);
    } else if (below(4) == 0) {
        ref->hour = 0;
        (void)snprintf(hours, sizeof(hours), "/%d", ref->hour_step);
    } else {
        (void)snprintf(hours, sizeof(hours), "%d/%d", ref->hour, ref->hour_step);
    }
    random_field(&ref->months, 1, 12, month_names, months, sizeof(months));
    random_field(&ref->days, 1, 31, NULL, days, sizeof(days));
    random_field(&ref->weekdays, 1, 7, day_names, weekdays, sizeof(weekdays));
    if (ref->kind == LAST_DAY) {
        (void)snprintf(days, sizeof(days), "L");
    } else if (ref->kind == LAST_WEEKDAY) {
        (void)snprintf(days, sizeof(days), "%.3sL", day_names + (ref->weekday - 1) * 3);
    } else if (ref->kind == NTH) {
        (void)snprintf(weekdays, sizeof(weekdays), "%.3s#%d", day_names + (ref->weekday - 1) * 3,
                       ref->nth);
    }
    if (ref->kind == BY_WEEKDAY || ref->kind == NTH) {
        (void)snprintf(days, sizeof(days), "?");
    } else {
        (void)snprintf(weekdays, sizeof(weekdays), "?");
    }
    (void)snprintf(out, size, "cron(0 %s %s %s %s *)", hours, days, months, weekdays);
}

static void expect(const char *what, const struct reference *ref, const char *text, int64_t when,
                   struct schedule_window got, int64_t start) {
    if (got.start_ms != start || got.end_ms != window_end(ref, start)) {
        fail_msg("%s %s (%d h), set at %lld, at %lld: %lld to %lld and not %lld to %lld", what,
                 text, ref->duration, (long long)ref->origin, (long long)when,
                 (long long)got.start_ms, (long long)got.end_ms, (long long)start,
                 (long long)window_end(ref, start));
    }
}

/* Somewhere in the window, and never so late that there is no time for a second attempt. */
static void check_moment(const struct schedule_window *window) {
    uint64_t seed = roll();
    int64_t moment = schedule_moment(window, seed);

    assert_true(moment >= window->start_ms);
    assert_true(moment < window->end_ms - (window->end_ms - window->start_ms) / 7);
    assert_int_equal(schedule_moment(window, seed), moment);
    assert_int_equal(schedule_deadline(window), window->end_ms - 1000);
}

static void compare(const struct reference *ref, const char *text,
                    const struct schedule *schedule) {
    int64_t when = below(2) == 0 ? ref->origin : ref->origin + (int64_t)(roll() % 40) * 30 * DAY;

    for (int i = 0; i < 3; i++) {
        struct schedule_window next = schedule_next(schedule, ref->origin, when);
        int64_t inside = next.start_ms + below(30 * 60) * 60000LL;
        int64_t late = when + below(100 * 24 * 60) * 60000LL;

        expect("after", ref, text, when, next, slow_next(ref, when));
        check_moment(&next);
        expect("around", ref, text, inside, schedule_window_at(schedule, ref->origin, inside),
               slow_window_at(ref, inside));
        expect("late for", ref, text, late, schedule_overdue(schedule, ref->origin, late),
               slow_overdue(ref, late));
        if (schedule_days(schedule, ref->origin, when) != slow_days(ref, when)) {
            fail_msg("%s at %lld: %lld days", text, (long long)when,
                     (long long)schedule_days(schedule, ref->origin, when));
        }
        when = below(2) == 0 ? next.start_ms : inside;
    }
}

/* True: it is a schedule, and the reference agrees with it. */
static bool try_one(void) {
    struct reference ref;
    struct schedule schedule;
    struct err err;
    char text[2 * LIMIT_SCHEDULE];
    char duration[16];
    struct schedule_rules rules = {.expression = text};
    bool is_good;

    random_reference(&ref, text, sizeof(text));
    (void)snprintf(duration, sizeof(duration), "%dh", ref.duration);
    rules.duration = ref.duration == 0 ? NULL : duration;
    if (ref.is_count) {
        rules = (struct schedule_rules){.days = ref.every, .duration = rules.duration};
    }
    is_good = cadence_is_fine(&ref) && duration_is_fine(&ref) && slow_next(&ref, ref.origin) >= 0;
    if ((schedule_parse(&rules, &schedule, &err) == OK) != is_good) {
        fail_msg("%s %s: %s", text, duration, is_good ? err.message : "taken");
    }
    if (is_good) {
        compare(&ref, text, &schedule);
    }
    return is_good;
}

static uint64_t number_from(const char *name, uint64_t usual) {
    const char *given = getenv(name);

    return given != NULL ? strtoull(given, NULL, 10) : usual;
}

static void random_rules(void **state) {
    uint64_t rounds =
        number_from("REDOUBT_ROUNDS", getenv("REDOUBT_FRESH_SEED") != NULL ? LONG_ROUNDS : ROUNDS);
    uint64_t taken = 0;

    fill_calendar();
    rng = number_from("REDOUBT_SEED", 20261124);
    print_message("REDOUBT_SEED=%llu\n", (unsigned long long)rng);
    for (uint64_t i = 0; i < rounds; i++) {
        taken += try_one() ? 1 : 0;
    }
    assert_in_range(taken, rounds / 4, rounds * 9 / 10);
}

/* 3.14.5: any time in the window; so that not all are at once, each as likely as the other. */
static void moments_are_spread(void **state) {
    enum { SLOTS = 20, MOMENTS = 20000 };
    const struct schedule_window window = {.start_ms = 20000 * DAY, .end_ms = 20001 * DAY};
    const int64_t slot_ms = DAY / 6 * 5 / SLOTS;
    int in_slot[SLOTS] = {0};

    for (int i = 0; i < MOMENTS; i++) {
        in_slot[(schedule_moment(&window, roll()) - window.start_ms) / slot_ms]++;
    }
    for (int i = 0; i < SLOTS; i++) {
        assert_in_range(in_slot[i], MOMENTS / SLOTS * 8 / 10, MOMENTS / SLOTS * 12 / 10);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_rules),
        cmocka_unit_test(moments_are_spread),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
